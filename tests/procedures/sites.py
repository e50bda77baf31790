"""The clusters of a run. Each has one node, ACLs, and the methods start() and kill()."""

from tests.kafka import mirror_kafka
from tests.kafka.mirror_sites import ROOT, Site, full_rights

PROMPT_RETENTION = "[retention]\ngrace_s = 0\ninterval_s = 1\n"


class KafkaSite(mirror_kafka.Kafka):
    """Only the operator has all rights: it is anonymous here, and ROOT at the target."""

    def __init__(self) -> None:
        super().__init__()
        self._is_new = True

    def start(self) -> None:
        self.brokers[0].start()
        self.create("ready")
        if self._is_new:
            self.grant(*full_rights("ANONYMOUS"), *full_rights(ROOT))
        self._is_new = False

    def kill(self) -> None:
        self.brokers[0].kill()
        self.disconnect()


def new_site(kind: str) -> Site | KafkaSite:
    return KafkaSite() if kind == "kafka" else Site(secure=True, more=PROMPT_RETENTION)
