"""The tokens of issuers count from format level 5 on. upgrade_test.py calls this.

The test's cluster has no authentication, so the feature upgrades a node of its own."""

import glob
import os

from tests.system.lib import harness
from tests.system.lib.mock_issuer import MockIssuer
from tests.system.security import auth_test
from tests.system.upgrade import upgrade_feature

SECONDS = 60


class Issuers(upgrade_feature.Feature):
    LEVELS = range(1, 5)

    def check_after_finish(self) -> None:
        test, root = self.test, harness.temp_dir()
        issuer = MockIssuer(root).start()
        test.addCleanup(issuer.stop)
        access = auth_test.Access(root)
        with open(token_file := os.path.join(root, "root.token"), "w", encoding="ascii") as file:
            file.write(access.token("root"))
        access.allow("token:root", "all", "*")
        released = os.path.join(os.path.dirname(self.released_lnc), "lance")
        with harness.Broker(config=access.config(), root=root, binary=released) as old:
            old.stop()
        node = harness.Broker(config=access.config(extra=issuer.config()), root=root)
        test.addCleanup(node.kill)
        node.start()

        def answer() -> str:
            with node.client() as client:
                reply = client.command(auth_test.AUTHENTICATE, issuer.token("shop").encode())
                return reply.payload.decode(errors="replace")

        def saved() -> list[str]:
            return glob.glob(os.path.join(node.data_dir, "issuer-*.json"))

        test.assertTrue(harness.wait_until(
            lambda: "lnc cluster upgrade --finish" in answer(), SECONDS, 0.2))
        test.assertEqual(saved(), [])
        test.assertTrue(harness.wait_until(lambda: node.lnc(
            "cluster", "upgrade", "--finish",
            env={"LANCE_TOKEN_FILE": token_file}).code == 0, SECONDS, 0.5))
        test.assertTrue(harness.wait_until(lambda: answer().startswith("\1") and saved(), SECONDS, 0.2))
        node.stop()
