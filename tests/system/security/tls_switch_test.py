"""A running cluster is switched to TLS node by node, and a node returns with another IP address.

    tls_switch_test.py <bindir>"""

import os
import pathlib
import signal

from tests.system.cluster.shard_pairs_test import SEGMENTS, on_cores
from tests.system.lib import certificates, clusters, harness
from tests.system.lib.waiting import Timeout, wait_for


class Switch(clusters.Test):
    def setUp(self):
        self.keys = certificates.Certificates(harness.temp_dir())
        self.keys.make("node", self.keys.authority("ca"))
        self.tls = ("--tls-ca", self.keys.path("ca.crt"))
        self.cluster = clusters.Cluster(3, more=SEGMENTS, each=lambda _: {"env": on_cores(16)})
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.lnc("topic", "create", "orders", "--partitions", "6")
        self.sent = []

    def configure(self, node, plaintext, name="node"):
        allow = "allow_plaintext = true\n" if plaintext else ""
        node.more = (f'{SEGMENTS}[cluster]\n{allow}[tls]\n{allow}ca = "{self.keys.path("ca.crt")}"\n'
                     f'cert = "{self.keys.path(name)}.crt"\nkey = "{self.keys.path(name)}.key"\n')
        node.configure(alone=False)

    def produce(self, node, *options):
        def connected():
            status = node.lnc(*options, "--json", "cluster", "status")
            return status.code == 0 and status.json_lines()[0]["healthy_nodes"] == 3

        wait_for(connected, every=0.2, show=node.log_tail)
        lines = [os.urandom(2000).hex() for _ in range(300)]
        done = node.lnc(*options, "produce", "--topic", "orders", "--idempotent",
                        stdin="\n".join(lines).encode())
        self.assertEqual(done.code, 0, done)
        self.sent += lines

    def assert_all_read(self, *options):
        read = self.lnc(*options, "consume", "--topic", "orders")
        self.assertCountEqual(read.text.split(), self.sent)

    def test_two_rolling_restarts_switch_tls_on(self):
        # Node 2 dials one node and is dialled by the other.
        order = [self.cluster[number] for number in (2, 1, 3)]
        for node in order:
            self.configure(node, plaintext=True)
            node.restart()
            self.produce(node)
        self.assert_all_read()
        for node in order:
            self.configure(node, plaintext=False)
            node.restart()
            self.produce(node, *self.tls)
            self.assertNotEqual(node.lnc("--timeout", "1s", "topic", "list").code, 0)
        self.assert_all_read(*self.tls)

        stranger = self.cluster[2]
        stranger.stop()
        stranger.more = clusters.INSECURE + SEGMENTS
        stranger.configure(alone=False)
        self.assert_stays_out(stranger, self.cluster[1], self.cluster[3])

    def test_a_bad_certificate_is_no_reason_for_plaintext(self):
        for number in (1, 3):
            self.configure(self.cluster[number], plaintext=True)
            self.cluster[number].restart()
        self.cluster[2].stop()
        self.configure(self.cluster[2], True, self.keys.make("other", self.keys.authority("foreign")))
        self.assert_stays_out(self.cluster[2], self.cluster[1], self.cluster[3])

    def assert_stays_out(self, stranger, *others):
        failures = "lance_tls_failures_total"
        before = [node.metrics().value(failures) for node in others]
        stranger.launch()
        for node, count in zip(others, before, strict=True):
            node.wait_metric(failures, count + 8, 30)
        self.assertNotIn("peer_connected", stranger.log().rpartition("\n--- ")[2])


class Returns(clusters.Test):
    def test_a_node_is_found_while_its_name_has_the_old_address(self):
        hosts = pathlib.Path(harness.temp_dir(), "hosts")
        hosts.write_text("127.0.0.9 moved.test\n")
        stale = ("unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(hosts))
        if harness.run(*stale, "true").code != 0:
            self.skipTest("this user cannot make a mount namespace")
        self.cluster = clusters.Cluster(
            3, each=lambda _: {"wrapper": stale},
            way=lambda _, other, address: address.replace("127.0.0.1", "moved.test") if other == 3 else address)
        self.addCleanup(self.cluster.kill)
        self.cluster.start().wait_healthy()
        for node in self.cluster:
            self.assertNotIn("event=peer_refused", node.log())

    def test_the_last_node_stays_ready_unless_it_may_be_cut_off(self):
        self.cluster = clusters.Cluster(3)
        self.addCleanup(self.cluster.kill)
        last = self.cluster.start()[1]
        wait_for(lambda: last.http("/health/ready")[0], equals=200)
        self.cluster.wait_healthy()
        for number in (2, 3):
            harness.freeze(self.cluster[number].process)
        wait_for(lambda: last.http("/health/ready")[0], equals=503, every=0.02)
        for number in (2, 3):
            self.cluster[number].process.send_signal(signal.SIGCONT)
        self.cluster.wait_healthy()
        wait_for(lambda: last.http("/health/ready")[2],
                 lambda text: '"coordinator_ready":true' in text, every=0.2)
        self.cluster.kill([2, 3])
        wait_for(lambda: last.metrics().value("lance_cluster_leader_ready"), equals=0, every=0.2)

        def ready_alone():  # The node may be unready between the ends of the two others.
            status, _, body = last.http("/health/ready")
            return status == 200 and '"coordinator_ready":false' in body

        wait_for(ready_alone, every=0.2, show=lambda: last.http("/health/ready"))
        with self.assertRaises(Timeout):
            wait_for(lambda: not ready_alone(), seconds=1.5, every=0.2)


if __name__ == "__main__":
    harness.main()
