"""From format level 5 on, a transactional id may have more than 255 bytes.

upgrade_test.py calls this."""

from tests.kafka import raw, raw_transactions
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.upgrade import upgrade_feature

LONG_ID = "plan-" + "x" * 300


class LongTransactionalIds(upgrade_feature.GatedFeature):
    LEVELS = upgrade_feature.since(3)
    NEEDS = 5

    def check_refused(self) -> None:
        for node in self.test.cluster:
            answer = raw.ask(node.client_address, 10, 2, raw.text(LONG_ID) + b"\1")
            self.test.assertNotEqual(answer.take("ih")[1], 0)
            self.test.assertIn("lnc cluster upgrade --finish", answer.text())

    def check_served(self) -> None:
        """The released `lnc` must still read the list of ids."""
        servers = self.test.cluster.servers
        producer = raw_transactions.Producer(servers, LONG_ID)
        self.test.addCleanup(producer.close)
        wait_for(producer.init, equals=0, every=0.2)
        if self.test.level >= 4:
            listed = harness.run(self.released_lnc, "--json", "transaction", "list", "--all",
                                 env={"LANCE_SERVER": servers})
            self.test.assertIn(LONG_ID[:200], listed.text, listed)
