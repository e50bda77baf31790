"""What a tee costs producers when nobody takes what it has."""

import socket
import statistics

TURNS = 6  # of each kind in a round
DEAD_SECONDS = 60  # so long nobody takes anything, in all turns of a round together


class TeeQuestions:
    """questions: those of the lone broker, which it asks here too."""

    def __init__(self, broker, questions):
        self._broker, self._questions = broker, questions
        self._topics = 0
        # Bound and not listening: whoever connects is refused, and nobody else gets the port.
        self._dead = socket.socket()
        self._dead.bind(("127.0.0.1", 0))

    def dead_target(self, seconds=DEAD_SECONDS):
        """Two topics alike, one of them with a tee, take turns."""
        lnc = self._broker.lnc
        self._topics += 1
        names = [f"tee-{kind}-{self._topics}" for kind in ("none", "dead")]
        logs = {}
        for name in names:
            lnc("topic", "create", name)
            logs[name] = lnc("topic", "describe", name)["partitions"][0]["log_id"]
        lnc("tee", "create", names[1], "--to", "tcp://127.0.0.1:%d" % self._dead.getsockname()[1])
        acks = {name: [] for name in names}
        for turn in range(2 * TURNS):
            # one other, other one: so that what drifts does not favour one of them
            name = names[(turn + turn // 2) % 2]
            got = self._questions.load("--seconds", seconds / (2 * TURNS), "ingest", "--log", logs[name],
                                       "--batch", 1, "--window", 16)
            acks[name].append(got["ack"])
        for name in names:
            lnc("topic", "delete", name, "--yes")
        numbers = {}
        for kind, name in zip(("without_", ""), names):
            for each in ("p50_us", "p99_us"):
                numbers[f"{kind}ack_{each}"] = statistics.median(ack[each] for ack in acks[name])
        numbers["ratio"] = numbers["ack_p99_us"] / numbers["without_ack_p99_us"]
        return numbers
