"""Gives each incident nodes of its own, and checks that /api/now names it first and
that its command helps. The program takes minutes, and prints how soon each incident was named.

    nights_test.py <bindir> [TestClass[.test_name] ...]"""

import time

from tests.console import api, nights, now_test
from tests.console.stage import Stage
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for


class OneNode(now_test.Incidents):
    NODES = 1

    def live_through(self, name):
        with nights.NIGHTS[name](harness.bindir(), self.NODES) as night:
            stage = night.stage
            command = self.named(stage, night)
            wait_for(lambda: stage.api.get("now")["problems"][0]["kind"], equals=night.kind,
                     seconds=25, every=1, show=lambda: stage.api.get("now"))
            print(f"{name}, after {time.monotonic() - night.began:.0f} s: {stage.api.get('now')['sentence']}",
                  flush=True)
            self.assertEqual(nights.wrong_advice(night), [])
            if night.cure:
                night.cure(command)
                self.assert_ends(stage, night)
            elif command.startswith("lnc "):
                stage.paste(command)
            self.assertEqual(stage.failures, [])


class ThreeNodes(OneNode):
    NODES = 3


class ControllerDies(harness.Test):
    def test_partitions_of_other_leaders_are_never_called_leaderless(self):
        with Stage(3) as stage:
            for number in range(6):
                stage.lnc("topic", "create", f"t{number}")
            stage.cluster.wait_whole()
            status = stage.cluster.status()
            dead = status["leader_id"]
            led = {log["topic"] for log in status["cluster"]["logs"] if log["leader"] != dead}
            self.assertTrue(led, status)
            stage.cluster.kill([dead])
            console, blamed = api.Api(stage.cluster.running()[0]), set()

            def has_settled():
                problems = console.get("now")["problems"]
                blamed.update(name for each in problems if each["kind"] == "no_leader"
                              for name in each["topics"]["names"])
                return [each["kind"] for each in problems] == ["node_offline"]

            wait_for(has_settled, seconds=300, every=0.3, show=lambda: console.get("now"))
            self.assertEqual(blamed & led, set())


class ApplicationsOnThreeNodes(now_test.Applications):
    NODES = 3


for _name in [*nights.EIGHT, "failing_tee"]:
    setattr(OneNode, f"test_{_name}", lambda self, name=_name: self.live_through(name))

if __name__ == "__main__":
    harness.main()
