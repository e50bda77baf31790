"""Measures from the logs of the nodes how long the elections take that replace a paused leader. A
producer's wait does not show that: the client may lose seconds with a request to that node."""

import datetime
import re

_EVENT = re.compile(r"^time=(\S+) level=\w+ event=leadership_(gained|lost) log=(\d+) term=(\d+)",
                    re.MULTILINE)


def last_succession(paused_log: str, other_logs: list[str]) -> float | None:
    """Returns the Unix time from which each log that the paused node led has had a new leader, or
    None while one has not."""
    newest = {log: (event, int(term)) for _, event, log, term in _EVENT.findall(paused_log)}
    terms = {log: term for log, (event, term) in newest.items() if event == "gained"}
    elected: dict[str, float] = {}
    for when, event, log, term in sorted(_EVENT.findall("\n".join(other_logs))):
        if event == "gained" and log in terms and int(term) > terms[log]:
            elected.setdefault(log, datetime.datetime.fromisoformat(when).timestamp())
    return max(elected.values(), default=None) if len(elected) == len(terms) else None
