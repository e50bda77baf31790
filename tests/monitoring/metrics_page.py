"""config/metrics.md: every metric with its kind, unit and meaning, as a node tells them. Written anew after a
change of the table in runtime/metrics.cpp or actors/ops/partition_metrics.cpp by

    python3 -m tests.monitoring.metrics_page build/release
"""

import os
import re
import sys

from tests.system.lib import harness

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

PAGE = os.path.join(ROOT, "config", "metrics.md")
PATHS = ("/metrics", "/metrics/partitions", "/metrics/groups")
# Of series that a node without groups does not have.
LABELS = (("_group_lag_", ["group", "topic", "partition"]), ("_group_(members|generation|total_|max_|omitted_|missed_|last_gap_|retention_)", ["group"]),
          ("_kafka_request_errors_", ["request", "error"]), ("_kafka_request_seconds$", ["request"]),
          ("_mirror_topics$", ["link", "state"]), ("^lance_mirror_", ["link"]),
          ("_remote_requests_", ["request", "outcome"]))
UNITS = (("_bytes_per_second$", "bytes/s"), ("_per_second$", "/s"), ("_seconds$", "s"), ("_bytes(_|$)", "bytes"), ("_ratio$", "0 to 1"), ("_leader_id$", "a node's number"),
         ("_term$", "a number"), ("_watermark$", "0, 1 or 2"), ("", "count"))


def unit(name, meaning):
    if re.search(r"(^| |; )(always )?1( |\.)", meaning) and not name.endswith(("_total", "_ratio", "_watermark")):
        return "0 or 1"
    return next(unit for end, unit in UNITS if re.search(end, name))


def families(text):
    """[(name, kind, labels, meaning)] of Prometheus text."""
    found = []
    for name, meaning, kind in re.findall(r"# HELP (\S+) (.*)\n# TYPE \1 (\w+)", text):
        labels = re.findall(rf"(?m)^{name}(?:_sum)?\{{(\w+)=\"[^\"]*\"(?:,(\w+)=)?", text)
        labels = [label for label in labels[0] if label] if labels else next(
            (known for end, known in LABELS if re.search(end, name)), [])
        found.append((name, kind, labels, meaning))
    return found


def tables(broker):
    made = []
    for path in PATHS:
        _, _, text = broker.http(path, name="metrics")
        rows = ["| metric | kind | unit | meaning |", "|---|---|---|---|"]
        for name, kind, labels, meaning in families(text):
            by = f"{{{', '.join(labels)}}}" if labels else ""
            rows.append(f"| `{name}{by}` | {kind} | {unit(name, meaning)} | {meaning} |")
        made.append("\n".join(rows) + "\n")
    return made


def read():
    with open(PAGE, encoding="utf-8") as file:
        return file.read()


def names(page):
    """Of the series, as queries say them."""
    known = set()
    for name, kind in re.findall(r"(?m)^\| `(lance_\w+).*?` \| (\w+) \|", page):
        known |= {name + end for end in (("_bucket", "_sum", "_count") if kind == "histogram" else ("",))}
    return known


def written_anew(page, broker):
    """The page with the tables as this node tells them."""
    fresh = iter(tables(broker))
    return re.sub(r"(?m)(^\|.*\n)+", lambda _: next(fresh), page)


if __name__ == "__main__":
    harness.set_bindir(sys.argv[1])
    with harness.Broker() as node:
        new = written_anew(read(), node)
    with open(PAGE, "w", encoding="utf-8") as target:
        target.write(new)
