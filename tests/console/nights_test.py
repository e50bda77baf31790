"""Gives each of the eight incidents nodes of its own, and checks that /api/now names it first and
that its command helps. The program takes minutes, and prints how soon each incident was named.

    nights_test.py <bindir> [TestClass[.test_name] ...]"""

import time

import nights
import now_test
from stage import harness


class OneNode(now_test.Incidents):
    NODES = 1

    def live_through(self, name):
        with nights.NIGHTS[name](harness.bindir(), self.NODES) as night:
            stage = night.stage
            command = self.named(stage, night)
            first = harness.wait_until(lambda: stage.api.get("now")["problems"][0]["kind"] == night.kind, 5, 1)
            self.assertTrue(first, stage.api.get("now"))
            print(f"{name}, after {time.monotonic() - night.began:.0f} s: {stage.api.get('now')['sentence']}",
                  flush=True)
            if night.cure:
                night.cure(command)
                self.assert_ends(stage, night)
            elif command.startswith("lnc "):
                stage.paste(command)
            self.assertEqual(stage.failures, [])


class ThreeNodes(OneNode):
    NODES = 3


class ApplicationsOnThreeNodes(now_test.Applications):
    NODES = 3


for _name in [*nights.EIGHT, "failing_tee"]:
    setattr(OneNode, f"test_{_name}", lambda self, name=_name: self.live_through(name))

if __name__ == "__main__":
    harness.main()
