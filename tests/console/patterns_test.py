"""Checks the warnings that nodes judge from their history, acknowledgements, and authors of changes.

    patterns_test.py <bindir> [TestClass[.test_name] ...]"""

import itertools
import os
import re
import signal
import socket
import time

from tests.console import api
from tests.console.stage import Stage
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

# A node that has just started may refuse a request.
WAIT_OPTIONS = {"retry_on": api.Refused, "seconds": 200, "every": 0.5}


def problems(console, kind):
    return [each for each in console.get("now")["problems"] if each["kind"] == kind]


class Patterns(harness.Test):
    def crash(self, node, times):
        """The node has saved a start when its file has the text."""
        def noted():
            with open(f"{node.data_dir}/history", "rb") as file:
                return file.read().count(b"no clean stop")

        wait_for(lambda: "history" in os.listdir(node.data_dir), **WAIT_OPTIONS)
        for count in range(times):
            node.crash()
            wait_for(lambda count=count: noted() > count, **WAIT_OPTIONS)


class Alone(Patterns):
    def test_a_node_that_freezes_again_and_again_is_named(self):
        def freezes():
            return stage.api.get("history/changes", q="stood still")["total"]

        with Stage(1) as stage:
            process = stage.cluster[1].process
            while (before := freezes()) < 3:
                time.sleep(1.5)  # The node measures from its first tick on.
                harness.freeze(process)
                time.sleep(5)
                process.send_signal(signal.SIGCONT)
                wait_for(lambda before=before: freezes() > before, **WAIT_OPTIONS)
            (found,) = wait_for(lambda: problems(stage.api, "node_freezes"), **WAIT_OPTIONS)
            self.assertEqual(found["severity"], "warning")

    def test_a_wrong_advertised_address_is_named_and_the_right_one_helps(self):
        with Stage(1) as stage, socket.socket() as dead:
            dead.bind(("127.0.0.1", 0))
            node, wrong = stage.cluster[1], f"127.0.0.1:{dead.getsockname()[1]}"
            stage.lnc("topic", "create", "orders")
            right = node.env
            node.env = right | {"LANCE_NETWORK_ADVERTISED": wrong}
            node.restart()
            stage.keep_writing("orders")
            (found,) = wait_for(lambda: problems(stage.api, "node_unreached"),
                                **WAIT_OPTIONS | {"seconds": 600})
            self.assertIn(wrong, found["cause"])
            node.env = right
            node.restart()
            stage.write("orders", [b"arrives"])
            wait_for(lambda: not problems(stage.api, "node_unreached"), **WAIT_OPTIONS)


class Cluster(Patterns):
    def transfer_has_author(self, stage, targets):
        """An election may come between a request and its effect, so each call asks for another."""
        harness.lnc("cluster", "transfer", "orders/0", next(targets), server=stage.cluster[1].server,
                    env=stage.environment)
        found = stage.api.get("history/changes", q="leader of partition 0 of orders")["changes"]
        return any(each["by"] == "token:admin" for each in found)

    def test_crashes_are_a_warning_that_can_be_acknowledged(self):
        def shown(node=1, token=None):
            console = api.Api(stage.cluster[node], token=token or stage.login)
            return next(iter(problems(console, "node_restarts")), {})

        def author(node=1, token=None):
            return (shown(node, token).get("acknowledged") or {}).get("by")

        def authors_of(text):
            return [each["by"] for each in stage.api.get("history/changes", q=text)["changes"]]

        with Stage(3, auth=True) as stage:
            self.crash(stage.cluster[3], 3)
            found = wait_for(shown, **WAIT_OPTIONS)
            self.assertEqual((found["id"], found["severity"], found["acknowledged"]),
                             ("node_restarts:3", "warning", None))

            def health():
                return harness.lnc("cluster", "health", server=stage.lance.servers, env=stage.environment)

            wait_for(health, lambda said: said.code == 0 and "[node_restarts:3]" in said.errors,
                     **WAIT_OPTIONS)

            reader = api.Api(stage.cluster[1], token=stage.invoices)
            with self.assertRaises(api.Refused) as refused:
                reader.post("problems/acknowledge", problem=found["id"], seconds=60)
            self.assertEqual(refused.exception.status, 403)
            stage.lnc("cluster", "acknowledge", "moon:3", "--for", "1h", code=2)
            stage.lnc("cluster", "acknowledge", found["id"], code=2)

            wait_for(lambda: not stage.lnc("cluster", "acknowledge", found["id"], "--for", "4h",
                                           "--note", "more memory is ordered").errors,
                     **WAIT_OPTIONS)
            wait_for(lambda: author(2), equals="token:admin", **WAIT_OPTIONS)
            wait_for(lambda: author(token=stage.invoices), equals="(hidden)", **WAIT_OPTIONS)
            wait_for(stage.cluster[2].log,
                     re.compile("event=audit .*token:admin.*acknowledge").search, **WAIT_OPTIONS)

            stage.paste(f"lnc --server {stage.cluster[2].server} topic create orders")
            wait_for(lambda: authors_of("Topic orders was created"), equals=["token:admin"],
                     **WAIT_OPTIONS)
            targets = itertools.cycle("123")
            wait_for(lambda: self.transfer_has_author(stage, targets), **WAIT_OPTIONS)
            stage.cluster[2].http("/admin/config", "POST", body=b'{"quota.connections": 500}',
                                  headers={"Authorization": f"Bearer {stage.login}"})
            wait_for(lambda: authors_of("quota.connections"), equals=["token:admin"],
                     **WAIT_OPTIONS)

            stage.cluster.kill()
            stage.cluster.start()
            wait_for(author, equals="token:admin", **WAIT_OPTIONS)
            wait_for(lambda: "more memory is ordered" in health().errors, **WAIT_OPTIONS)
            wait_for(lambda: stage.api.post("problems/acknowledge", problem=found["id"], seconds=0),
                     lambda response: response["done"], **WAIT_OPTIONS)
            wait_for(lambda: shown().get("acknowledged", "absent"), equals=None, **WAIT_OPTIONS)


if __name__ == "__main__":
    harness.main()
