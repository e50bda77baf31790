"""Finds the ended sessions of consumer-group members in the nodes' logs, which need the level
debug. Unlike a counter, a log outlives its process."""

import re

_EVENT = re.compile(r'^time=(\S+) level=\w+ event=group_rebalanced group="?([^\s"]+)"? '
                    r"generation=\d+ cause=(\w+) member=(.*)$", re.MULTILINE)


class Sessions:
    def __init__(self, log_paths):
        """`log_paths` has the path of each node's log by the node's number."""
        self.log_paths = log_paths
        self.read_bytes = dict.fromkeys(log_paths, 0)

    def ended(self, steady_groups=()):
        """Returns the group and a description of each session that has ended since the last call.

        A node logs only the last cause of a rebalance. In the classic protocol an expired member
        can join within the same rebalance, which hides the expiry. So a new member counts too in
        `steady_groups`, of which no client has started meanwhile."""
        found = []
        for number, path in self.log_paths.items():
            with open(path, "rb") as file:
                file.seek(self.read_bytes[number])
                text = file.read()
            text = text[:text.rfind(b"\n") + 1]
            self.read_bytes[number] += len(text)
            found += [(group, f"node {number} logs {cause} for {member} at {when}")
                      for when, group, cause, member in _EVENT.findall(text.decode(errors="ignore"))
                      if cause == "session_ended" or
                      (cause == "member_joined" and group in steady_groups)]
        return found
