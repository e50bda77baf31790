"""The tokens of issuers count from format level 5 on. upgrade_test.py calls this.

The test's cluster has no authentication, so the feature upgrades a node of its own."""

import glob
import os

from tests.system.lib import harness, lwp
from tests.system.lib.mock_issuer import MockIssuer
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test
from tests.system.upgrade import upgrade_feature

ISSUERS_LEVEL = 5
MISSING_GROUPS_LEVEL = 6
CHANGE_ACCESS = 0x59
SECONDS = 300


class Issuers(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(1)

    def check_after_finish(self) -> None:
        test, root = self.test, harness.temp_dir()
        issuer = MockIssuer(root).start()
        test.addCleanup(issuer.stop)
        access = auth_test.Access(root)
        with open(token_file := os.path.join(root, "root.token"), "w", encoding="ascii") as file:
            file.write(secret := access.token("root"))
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

        def is_accepted(reply: str) -> bool:
            return reply.startswith("\1") and bool(saved())

        def adopt_strict_choice() -> None:
            with node.client() as client:
                auth_test.authenticate(client, secret)
                client.command(CHANGE_ACCESS, b'{"missing_groups":{"denies":true}}')

        def warns() -> bool:
            _, _, body = node.http("/api/now", headers={"Authorization": f"Bearer {secret}"})
            return "group_deny_skipped" in body

        if test.level >= ISSUERS_LEVEL:
            wait_for(answer, is_accepted, seconds=SECONDS, every=0.2)
        else:
            wait_for(answer, lambda reply: "lnc cluster upgrade --finish" in reply,
                     seconds=SECONDS, every=0.2)
            test.assertEqual(saved(), [])
        if test.level < MISSING_GROUPS_LEVEL:
            with test.assertRaisesRegex(lwp.Refused, "upgrade --finish"):
                adopt_strict_choice()
        as_root = {"LANCE_TOKEN_FILE": token_file}
        wait_for(lambda: node.lnc("cluster", "upgrade", "--finish", env=as_root),
                 lambda told: told.code == 0, seconds=SECONDS, every=0.5)
        wait_for(answer, is_accepted, seconds=SECONDS, every=0.2)
        if test.level < MISSING_GROUPS_LEVEL:
            wait_for(warns, seconds=SECONDS, every=0.2)
        wait_for(adopt_strict_choice, lambda _: True, seconds=SECONDS, retry_on=lwp.Refused)
        node.stop()
