"""What the clients of the soak have reported, and the verdict on the records. Any thread."""

import collections
import threading
import time

from tests.soak import progress


class Ledger:
    def __init__(self):
        self.lock = threading.Lock()
        self.acknowledged = collections.defaultdict(dict)  # {(topic, partition): {offset: id}}
        self.read = collections.defaultdict(bytearray)  # {(group, topic, partition): 1 by offset}
        self.progress = {}  # This is the time of each client's last success.
        self.errors = collections.Counter()
        self.backlogs = progress.Backlogs()
        self.last_error = {}  # {client: (time, error)}
        self.errors_since_start = collections.defaultdict(collections.Counter)  # by client
        self.contradictions = []

    def take(self, report):
        """A report is a line of worker.py."""
        with self.lock:
            now = time.monotonic()
            for name, error in report.get("errors", ()):
                self.errors[error[:160]] += 1
                self.last_error[name] = now, error
                if name in self.progress:  # Until its first success, a client may fail to start.
                    self.errors_since_start[name][error[:160]] += 1
            for topic, partition, record in report.get("sent", ()):
                self.backlogs.sent((topic, partition), record, now)
            for topic, partition, offset, record in report.get("acknowledged", ()):
                self.backlogs.acknowledged((topic, partition), record, offset, now)
                if offset < 0:  # The broker no longer knows the offset of a repeated batch.
                    continue
                if (first := self.acknowledged[topic, partition].setdefault(offset, record)) != record:
                    self.contradictions.append(f"lost: {first} and {record} were both acknowledged "
                                               f"at {topic}/{partition}/{offset}")
            for name, group, topic, partition, offset in report.get("read", ()):
                self.backlogs.read((topic, partition), name, offset, now)
                marks = self.read[group, topic, partition]
                marks.extend(bytes(max(0, offset + 1 - len(marks))))
                marks[offset] = 1
            self.progress.update(report.get("progress", {}))

    def restarted(self, names):
        with self.lock:
            for name in names:
                self.progress.pop(name, None)

    def partitions_without_progress(self, since):
        with self.lock:
            return self.backlogs.without_progress(since)

    def acknowledged_ends(self, topics):
        with self.lock:
            return {place: self.backlogs.acknowledged_end[place] for place in self.backlogs.unread
                    if place[0] in topics}

    def not_read_up_to(self, ends):
        """Returns the places whose group has not reached its offset in `ends`."""
        with self.lock:
            return [place for place, end in ends.items() if self.backlogs.read_end[place] < end]

    def before_end(self, stored):
        """Returns a wait for each partition whose last record is unread."""
        with self.lock:
            return [progress.Wait(each.client, f"{topic}/{n}", each.waits_since or time.monotonic())
                    for (topic, n), each in self.backlogs.unread.items()
                    if self.backlogs.read_end[topic, n] < len(stored[topic, n])]

    def without_progress(self, names, since):
        with self.lock:
            return [name for name in names if self.progress.get(name, 0.0) < since]

    def judge_producers(self, names):
        """Returns the errors of these clients. A producer retries, so no record may fail."""
        with self.lock:
            return [f"{name} failed {count} times: {error}" for name in names
                    for error, count in self.errors_since_start[name].items()]

    def judge_log(self, stored):
        """Returns what is lost or stored twice. `stored` has the ids of each partition in order."""
        found = list(self.contradictions)
        counts = collections.Counter(record for records in stored.values() for record in records)
        found += [f"stored {count} times: {record}" for record, count in counts.items() if count > 1]
        for place, offsets in self.acknowledged.items():
            records = stored.get(place, [])
            found += [f"lost: {record}, acknowledged at {place[0]}/{place[1]}/{offset}"
                      for offset, record in offsets.items()
                      if offset >= len(records) or records[offset] != record]
        return found

    def unread(self, groups, stored):
        """Returns the first record of each partition that the group of its topic has not read."""
        found = []
        with self.lock:
            for (topic, partition), records in stored.items():
                marks = self.read[groups[topic], topic, partition]
                if (first := marks.ljust(len(records), b"\0").find(0)) >= 0:
                    found.append(f"{'skipped' if first < len(marks) else 'never read'}: "
                                 f"{topic}/{partition}/{first} by {groups[topic]}")
        return found
