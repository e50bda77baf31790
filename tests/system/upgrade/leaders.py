"""Gives a partition to the node whose version a step of the upgrade is about to check."""

import contextlib

from tests.kafka import raw_transactions
from tests.system.lib import clusters
from tests.system.lib.waiting import wait_for


def transfer(test: clusters.Test, node: clusters.Node, topic: str, partition: int = 0) -> None:
    """Returns when the node names itself as the leader."""
    def leader() -> tuple:
        test.lnc("cluster", "transfer", f"{topic}/{partition}", node.number, code=None)
        return finder.find_leader(topic, partition)

    with contextlib.closing(raw_transactions.Client(node.client_address)) as finder:
        wait_for(leader, equals=(0, node.client_address), seconds=300, every=0.2,
                 what=f"node {node.number} leads {topic}/{partition}")
