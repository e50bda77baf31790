"""Founders that noted themselves as newcomers, as version 0.3.0 could, get their votes back."""

import pathlib
import struct

from tests.system.lib import clusters, harness, lwp


def note_first_node_as_only_founder(node):
    """The function rewrites the file `cluster`, which storage/format.md describes."""
    path = pathlib.Path(node.data_dir, "cluster")
    stored = path.read_bytes()
    founders, nodes = struct.unpack_from("<HH", stored, 24)
    body = stored[:24] + struct.pack("<HHH", 1, nodes, 1) + stored[28 + 2 * founders:-4]
    path.write_bytes(body + struct.pack("<I", lwp.crc32c(body)))


class Founders(clusters.Test):
    def test_two_such_nodes_elect_a_leader_without_the_third(self):
        self.cluster = clusters.Cluster(3)
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("produce", "-t", "orders", "--create", stdin=b"1\n")
        self.lnc("consume", "-t", "orders", "--group", "readers", "--commit")
        self.cluster.wait_whole()
        self.cluster.kill()
        for number in (2, 3):
            note_first_node_as_only_founder(self.cluster[number])
        self.cluster.start([2, 3])
        self.lnc("produce", "-t", "orders", stdin=b"2\n")
        self.assertEqual(self.lnc("consume", "-t", "orders", "--group", "readers").text, "2\n")


if __name__ == "__main__":
    harness.main()
