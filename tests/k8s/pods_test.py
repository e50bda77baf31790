"""Processes that are to `lance` what the pods of the overlays are: their configuration, their environment, their
names, their user, no rights, a root that cannot be written, another address after each start. Only that address is
not 0.0.0.0, since they share one machine."""

import errno
import itertools
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time

from tests.k8s import confined, rendered
from tests.system.lib import certificates, harness

NAMESPACE = "shop"
PROFILE = os.path.join(rendered.ROOT, "k8s", "components", "io-uring", "seccomp.json")
PAUSE = 1.0  # of preStop: here names are forgotten at once, in Kubernetes it takes some seconds


class Names:
    """What pods and clients look up: /etc/hosts, in the place of the cluster's DNS."""

    BYTES = 4096  # written at once, so that nobody reads half of it

    def __init__(self, path):
        self.path, self.pods, self.ready = path, {}, set()
        self.write()

    def write(self):
        lines = ["127.0.0.1 localhost"]
        for name, ip in sorted(self.pods.items()):
            lines.append(f"{ip} {name}.lance {name}.lance.{NAMESPACE}.svc")
        lines += [f"{self.pods[name]} lance-client" for name in sorted(self.ready)]
        with open(os.open(self.path, os.O_CREAT | os.O_WRONLY, 0o644), "wb", buffering=0) as file:
            file.write("\n".join(lines).encode().ljust(self.BYTES, b"\n"))

    def started(self, pod):
        self.pods[pod.name] = pod.ip
        self.write()

    def serves(self, pod, ready):
        """Whether the service `lance-client` leads to the pod."""
        (self.ready.add if ready else self.ready.discard)(pod.name)
        self.write()


class Pod(harness.Broker):
    """One pod of the StatefulSet, with its volume."""

    def __init__(self, number, objects, names, binary, labels=None, profile=None, mounts=None):
        pod = rendered.pod(objects)
        container = pod["containers"][0]
        self.number, self.names = number, names
        self.name = f"lance-{number}"
        self.addresses_used = itertools.count(1)
        self.ip = None
        self.ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        text = rendered.configuration(objects)
        for mount, path in (mounts or {}).items():
            text = text.replace(mount, path)
        user = pod["securityContext"]["runAsUser"]
        super().__init__(config=text, data_dir=False, addresses=False, binary=binary,
                         env=self.environment(container["env"], labels or {}),
                         before_exec=confined.become(user, profile, self.name))
        volume = os.path.join(self.root, "volume")
        os.mkdir(volume)
        os.chmod(self.root, 0o755)
        os.chown(volume, user, user)
        self.ready_path = os.path.join(volume, "ready.json")
        self.env["LANCE_NODE_DATA_DIR"] = volume
        self.env["LANCE_DISK_BALLAST_BYTES"] = "0"  # all pods share one disk here, and write it at once
        self.move()

    def move(self):
        """A pod that is made anew has another address."""
        self.ip = f"127.{self.number + 1}.0.{next(self.addresses_used)}"
        for key, port in (("NETWORK_BIND", "clients"), ("NETWORK_PEER_BIND", "nodes"),
                          ("HTTP_BIND", "http"), ("METRICS_BIND", "metrics")):
            self.env["LANCE_" + key] = f"{self.ip}:{self.ports[port]}"
        self.names.started(self)

    def environment(self, listed, labels):
        """What the kubelet makes of `env`: fields of the pod, an absent label as nothing, and $(NAME)."""
        made = {}
        for each in listed:
            if "value" in each:
                made[each["name"]] = re.sub(r"\$\((\w+)\)", lambda name: made[name[1]], each["value"])
                continue
            field = each["valueFrom"]["fieldRef"]["fieldPath"]
            label = re.fullmatch(r"metadata\.labels\['(.+)'\]", field)
            made[each["name"]] = labels.get(label[1], "") if label else {
                "metadata.name": self.name, "metadata.namespace": NAMESPACE}[field]
        return made

    def check(self):
        """What `lance --check` says about the pod's configuration."""
        return subprocess.run([self.binary, "--config", self.config_path, "--check"], env=self.env, text=True,
                              capture_output=True, timeout=60, check=False, preexec_fn=self.before_exec)

    def probe(self, which):
        path = rendered.pod(rendered.overlay("three"))["containers"][0][which]["httpGet"]["path"]
        try:
            return self.http(path)[0]
        except OSError:
            return None

    def address(self, name="lwp"):
        return self.ip, self.ports[{"lwp": "clients"}.get(name, name)]

    def end(self):
        """What the kubelet does: services forget the pod while preStop pauses, then SIGTERM; the exit code."""
        self.names.serves(self, False)
        time.sleep(PAUSE)
        return self.stop()


class Application:
    """One `lnc produce` and one `lnc consume` that know nothing but the name of the service, and run on through
    whatever happens. They are told when to end."""

    def __init__(self, topic):
        environment = {"PATH": os.environ["PATH"], "LANCE_SERVER": "lance-client:1992"}
        lnc = harness.program("lnc")
        self.producer = subprocess.Popen(
            [lnc, "-q", "produce", "--topic", topic, "--idempotent"], env=environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.output = os.path.join(harness.temp_dir(), "consumed")
        with open(self.output, "wb") as file:
            self.consumer = subprocess.Popen([lnc, "-q", "consume", "--topic", topic, "--follow"], env=environment,
                                             stdout=file, stderr=subprocess.PIPE, text=True)
        self.sent = 0
        self.enough = threading.Event()
        self.thread = threading.Thread(target=self.send)
        self.thread.start()

    def send(self):
        while not self.enough.wait(0.005) and self.producer.poll() is None:
            self.producer.stdin.write(f"{self.sent}\n")
            self.producer.stdin.flush()
            self.sent += 1

    def consumed(self):
        with open(self.output, encoding="ascii") as file:
            return file.read().splitlines()

    def end(self):
        """(exit code, output, errors) of the producer, errors of the consumer."""
        self.enough.set()
        self.thread.join()
        out, errors = self.producer.communicate(timeout=90)
        harness.wait_until(lambda: len(self.consumed()) >= self.sent, 30, 0.1)
        self.consumer.send_signal(signal.SIGINT)
        return self.producer.returncode, out, errors, self.consumer.communicate(timeout=30)[1]

    def kill(self):
        self.enough.set()
        for process in (self.producer, self.consumer):
            if process.poll() is None:
                process.kill()


class Pods(harness.Test):
    @classmethod
    def setUpClass(cls):
        confined.need()
        rendered.overlay("three")
        cls.place = harness.temp_dir()
        os.chmod(cls.place, 0o755)
        cls.names = Names(os.path.join(cls.place, "hosts"))
        confined.loopback_up()
        confined.cover("/etc/hosts", cls.names.path)
        confined.freeze_root(but=cls.place)
        os.environ["TMPDIR"] = harness.tempfile.tempdir = cls.place
        cls.binary = harness.program_for_all("lance")

    def pod(self, number, objects, **options):
        made = Pod(number, objects, self.names, self.binary, **options)
        self.addCleanup(made.kill)
        self.addCleanup(self.names.serves, made, False)
        told = made.check()
        self.assertEqual(told.returncode, 0, told)
        return made

    def pods(self, overlay, **options):
        objects = rendered.overlay(overlay)
        return [self.pod(number, objects, **options)
                for number in range(rendered.one(objects, "StatefulSet")["spec"]["replicas"])]

    def wait_ready(self, pods, seconds=180):  # a loaded machine with slow disks
        for pod in pods:
            self.assertTrue(harness.wait_until(lambda: pod.probe("readinessProbe") == 200, seconds, 0.1),
                            pod.log_tail())
            self.names.serves(pod, True)

    def lnc(self, *words, pod=None, code=0, **options):
        outcome = harness.lnc(*words, server=f"lance-{pod or 0}.lance:1992", **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def test_one(self):
        with self.assertRaises(OSError) as caught:
            os.mkdir("/lance-test")
        self.assertEqual(caught.exception.errno, errno.EROFS)
        pod, = self.pods("single")
        pod.launch()
        self.wait_ready([pod])
        self.lnc("produce", "--topic", "t", "--create", "--data", "hello")
        self.assertEqual(self.lnc("consume", "--topic", "t").text, "hello\n")
        self.assertEqual(pod.stop(), 0)

    def test_three_form_a_cluster_whoever_comes_late(self):
        pods = self.pods("three")
        for pod in pods[:2]:
            pod.launch()
        self.assertTrue(harness.wait_until(lambda: pods[0].probe("livenessProbe") == 200, 30))
        time.sleep(2)
        self.assertEqual([pods[0].probe(which) for which in ("startupProbe", "readinessProbe")],
                         [503, 503], "ready without the third")
        pods[2].launch()
        self.wait_ready(pods)
        self.assertEqual([pod.probe("startupProbe") for pod in pods], [200] * 3)
        nodes = {row["id"]: row for row in
                 json.loads(self.lnc("--json", "cluster", "status").text)["cluster"]["nodes"]}
        self.assertEqual(sorted(nodes), [0, 1, 2])
        # Clients are told names that hold outside of the pod's namespace.
        self.assertIn(f"lance-2.lance.{NAMESPACE}.svc:1992", json.dumps(nodes[2]))
        self.update_one_by_one(pods)

    def update_one_by_one(self, pods):
        """What a changed image or configuration does, while an application goes on: preStop, SIGTERM, a new pod
        with the old volume and another address, ready, next. The application notices nothing."""
        self.lnc("topic", "create", "kept")
        application = Application("kept")
        self.addCleanup(application.kill)
        grace = rendered.pod(rendered.overlay("three"))["terminationGracePeriodSeconds"]
        for pod in reversed(pods):
            began = time.monotonic()
            self.assertEqual(pod.end(), 0, pod.log_tail())
            self.assertLess(time.monotonic() - began, grace - 5)
            pod.move()
            pod.launch()
            self.wait_ready([pod])
        self.assertEqual(application.end(), (0, f"acked {application.sent}\n", "", ""))
        sent = [str(number) for number in range(application.sent)]
        self.assertEqual(application.consumed(), sent)
        for pod in pods:
            self.assertEqual(self.lnc("consume", "--topic", "kept", pod=pod.number).lines(), sent)

    def replicas(self):
        """How many copies the topic t has, as the cluster sees it."""
        told = json.loads(self.lnc("--json", "cluster", "status").text)["cluster"]["logs"]
        return next(len(log["voters"]) for log in told if log.get("topic") == "t")

    def scale_up(self, objects, numbers):
        """`kubectl scale` to more, with the command of k8s/README.md behind it."""
        pods = [self.pod(number, objects).launch() for number in numbers]
        for number in numbers:
            self.lnc("cluster", "add", str(number), f"lance-{number}.lance:1993")
        self.wait_ready(pods)
        return pods

    def scale_down(self, pods):
        """And to fewer: the last ones are emptied, then end at the same time, then are forgotten."""
        for pod in reversed(pods):
            self.lnc("cluster", "drain", str(pod.number), "--wait", timeout=90)
            self.names.serves(pod, False)
        for pod in pods:
            pod.process.send_signal(signal.SIGTERM)
        self.assertEqual([pod.wait() for pod in pods], [0] * len(pods))
        for pod in pods:
            self.assertTrue(harness.wait_until(lambda: harness.lnc(
                "cluster", "remove", str(pod.number), server="lance-0.lance:1992").code == 0, 30, 0.3))

    def test_one_becomes_three_and_five_and_one_again(self):
        objects = rendered.overlay("single")
        first = self.pod(0, objects).launch()
        self.wait_ready([first])
        self.lnc("produce", "--topic", "t", "--create", "--data", "hello")
        three = self.scale_up(objects, [1, 2])
        self.assertTrue(harness.wait_until(lambda: self.replicas() == 3, 60, 0.3))
        self.assertEqual(self.lnc("consume", "--topic", "t", pod=2).text, "hello\n")
        five = self.scale_up(objects, [3, 4])
        self.assertEqual(self.lnc("consume", "--topic", "t", pod=4).text, "hello\n")
        self.scale_down(five)
        self.scale_down(three)
        self.assertRegex(self.lnc("cluster", "nodes").text, r"^NODE.*\n0 .*\n$")
        self.assertEqual(first.probe("readinessProbe"), 200)
        self.lnc("produce", "--topic", "t", "--data", "again")
        self.assertEqual(self.lnc("consume", "--topic", "t").lines(), ["hello", "again"])

    def test_zones_and_the_profile_with_io_uring(self):
        pods = self.pods("three", profile=PROFILE, labels={"topology.kubernetes.io/zone": "north"})
        for pod in pods:
            pod.launch()
        self.wait_ready(pods)
        for pod in pods:
            self.assert_logged('"backend":"io_uring', pod)
        self.assertIn("north", self.lnc("--json", "cluster", "status").text)
        self.lnc("produce", "--topic", "t", "--create", "--data", "hello")
        self.assertEqual(self.lnc("consume", "--topic", "t", pod=2).text, "hello\n")
        self.assertEqual([pod.stop() for pod in pods], [0] * 3)

    def test_the_profile_forbids_what_a_node_never_does(self):
        for profile, allowed in ((None, True), (PROFILE, False)):
            done = subprocess.run(["unshare", "--user", "true"], capture_output=True, check=False,
                                  preexec_fn=confined.become(1992, profile))
            self.assertEqual(done.returncode == 0, allowed, done.stderr)

    def test_tls_by_secret(self):
        made = certificates.Certificates(harness.temp_dir())
        os.chmod(made.directory, 0o755)
        made.authority("ca")
        names = [f"DNS:lance-{number}.lance" for number in range(3)]
        made.make("tls", "ca", ",".join([*names, f"DNS:*.lance.{NAMESPACE}.svc", "DNS:lance-client"]))
        os.chmod(made.path("tls.key"), 0o644)  # the Secret's files belong to the pod's group
        pods = self.pods("tls", mounts={"/etc/lance-tls": made.directory})
        for pod in pods:
            pod.launch()
        self.wait_ready(pods)
        options = ("--tls-ca", made.path("ca.crt"))
        self.lnc(*options, "produce", "--topic", "t", "--create", "--data", "hello")
        self.assertEqual(self.lnc(*options, "consume", "--topic", "t", pod=1).text, "hello\n")


if __name__ == "__main__":
    if len(sys.argv) > 1:
        confined.enter()
    harness.main()
