"""upgrade_test.py calls these checks of the console while nodes of two versions form a cluster."""

import os

from tests.console.api import Api
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for

HISTORY_LEVEL = 4  # From this format level on, nodes save their history and copy that of others.
SECONDS = 300


def has_history_file(node):
    return any(name.startswith("history") for name in os.listdir(node.data_dir))


def wait_complete_history(api):
    wait_for(lambda: api.get("history"),
             lambda history: len(history["nodes"]) == 3 and history["notice"] is None,
             what="the history has three nodes and no notice", seconds=SECONDS, every=0.5)


def check_before_finish(test, topic, group):
    """Each page of a new node works beside older nodes, and leaves nothing that they do not know."""
    older = {node.number for node in test.cluster if node.binary != harness.program("lance")}
    for node in test.cluster:
        test.assertFalse(has_history_file(node))
        if node.number in older:
            continue
        api = Api(node)
        test.assertEqual(api.request("GET", "/").status, 200)
        test.assertEqual(len(api.get("now")["nodes"]), 3)
        test.assertEqual({each["node"] for each in api.get("clients")["missing"]}, older)
        test.assertIn(topic, [each["name"] for each in api.get("topics")["topics"]])
        page = api.get("records", topic=topic, limit=3)
        test.assertEqual(len(page["records"]), 3, page)
        wait_for(lambda api=api: [each["name"] for each in api.get("groups")["groups"]],
                 lambda names: group in names)
        test.assertEqual(api.get("group", name=group)["name"], group)
        test.assertIn("lnc cluster upgrade --finish", api.get("history")["notice"])


def check_with_history(test, topic):
    """Both versions have the console, so it misses no node, and nothing waits for the finish."""
    for node in test.cluster:
        api = Api(node)
        wait_for(lambda api=api: api.get("clients")["missing"], equals=[], seconds=SECONDS)
        wait_complete_history(api)
        test.assertEqual(len(api.get("records", topic=topic, limit=3)["records"]), 3)


def check_after_finish(test, topic):
    """Without a restart, each node saves the history, and has what the others noted before."""
    for node in test.cluster:
        api = Api(node)
        wait_complete_history(api)
        test.assertTrue(has_history_file(node))
        wait_for(lambda api=api: api.get("history/topic", name=topic)["records_per_s"], any,
                 seconds=SECONDS, every=0.5)
        test.assertGreater(api.get("history/changes", q="Node 3: version changed")["total"], 0)
