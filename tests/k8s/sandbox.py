"""The module provides the Kubernetes of cluster.sh: its images, its namespaces, and counting clients."""

import base64
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.k8s import rendered
from tests.system.lib.waiting import wait_for

ROOT = Path(rendered.ROOT)
sys.path.insert(0, str(ROOT / "k8s"))
import package  # noqa: E402

# The cluster's unprivileged user must be able to pass through the parents of this directory.
PLACE = Path(os.environ.setdefault("CLUSTER", "/var/tmp/lance-kubernetes"))
STATE = PLACE / "state"
SCRIPT = ROOT / "tests/k8s/cluster.sh"
MANUAL = (ROOT / "docs/kubernetes.md").read_text(encoding="utf-8")
COMMANDS = dict(re.findall(r"<!-- step: (.+?) -->\n```sh\n(.*?)```", MANUAL, re.S))


def control(*words):
    subprocess.run([SCRIPT, *words], check=True)


def is_up():
    return subprocess.run([SCRIPT, "inside", "true"], capture_output=True).returncode == 0


def client_image():
    """The image has Python with confluent-kafka, and serves as the pods' sandbox image, too."""
    files = {f"usr/bin/{name}": Path("/usr/bin", name) for name in ("python3", "sleep")}
    for source, target in ((Path("/usr/lib/python3.11"), "usr/lib/python3.11"),
                           (PLACE / "tools/python", "opt")):
        files |= {f"{target}/{path.relative_to(source)}": path for path in source.rglob("*")
                  if path.is_file() and path.suffix != ".a"}
    files |= package.libraries_of([path for path in files.values()
                                   if path.suffix == ".so" or path.parent.name == "bin"])
    files |= {"lib": "usr/lib", "lib64": "usr/lib64"}
    return package.image("client:1", [files], {
        "User": "1000", "Env": ["PATH=/usr/bin", "PYTHONPATH=/opt"],
        "Entrypoint": ["/usr/bin/sleep", "infinity"]}, level=0)


def start(programs, released):
    """The function starts the cluster, or gives a running one the present images and manifests."""
    control("packages")
    for folder in ("images", "tools/bin"):
        (PLACE / folder).mkdir(exist_ok=True)
    shutil.copy(rendered.tool("helm"), PLACE / "tools/bin")
    shutil.copy(programs / "lnc", PLACE / "tools/bin")
    (PLACE / "images/client.tar").write_bytes(client_image())
    for name, source in (("released", released / "build/release"), ("lance", programs)):
        with tempfile.TemporaryDirectory() as stripped:
            for program in ("lance", "lnc"):
                subprocess.run(["strip", "-o", Path(stripped, program), source / program], check=True)
            (PLACE / f"images/{name}.tar").write_bytes(package.lance_image(Path(stripped), level=0))
    control("load" if is_up() else "up")
    for source, name in ((ROOT / "k8s", "k8s"), (released / "k8s", "released"),
                         (Path(rendered.TOOLS, "kubernetes"), "definitions")):
        shutil.rmtree(STATE / name, ignore_errors=True)
        shutil.copytree(source, STATE / name)
    shutil.copy(ROOT / "config/alerts.yml", STATE)
    (STATE / "lance.tgz").write_bytes(package.packed_chart())
    os.chown(STATE / "k8s/overlays", STATE.stat().st_uid, STATE.stat().st_gid)


def need_machines(count):
    for number in range(1, count + 1):
        if not (STATE / f"machine-{number}").exists():
            control("machine", str(number))


class Namespace:
    """A namespace enforces Pod Security `restricted`, and is the default of the commands in it."""

    def __init__(self, name):
        self.name = name
        self.run(f"""cp kubeconfig kubeconfig-{name}; chmod 600 kubeconfig-{name}
            kubectl config set-context --current --namespace {name}
            kubectl get namespace {name} || kubectl create namespace {name}
            kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted""")
        self.retry("kubectl get serviceaccount default")

    def words(self, script):
        return [SCRIPT, "inside", "env", f"KUBECONFIG={STATE}/kubeconfig-{self.name}",
                "bash", "-eo", "pipefail", "-c", script]

    def attempt(self, script, stdin=""):
        return subprocess.run(self.words(script), input=stdin, capture_output=True, text=True,
                              timeout=1200, check=False)

    def run(self, script, stdin=""):
        done = self.attempt(script, stdin)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def refused(self, script, reason):
        done = self.attempt(script)
        output = done.stdout + done.stderr
        assert done.returncode != 0 and re.search(reason, output), f"{script}\n{output}"

    def retry(self, script):
        """Runs the script until it succeeds."""
        wait_for(lambda: self.attempt(script), lambda done: done.returncode == 0,
                 what="the script succeeds", seconds=300, every=2)

    def manual(self, step):
        return self.run(COMMANDS[step])

    def get(self, what):
        return json.loads(self.run(f"kubectl get {what} -o json"))

    def secret(self, name, key):
        return base64.b64decode(self.get(f"secret {name}")["data"][key]).decode()

    def lnc(self, words):
        return self.run(f"kubectl exec lance-0 -- lnc {words}")

    def nodes(self):
        return [json.loads(line) for line in self.lnc("--json cluster nodes").splitlines()]

    def pod_ids(self):
        pods = self.get("pods -l app.kubernetes.io/name=lance")["items"]
        return [pod["metadata"]["uid"] for pod in pods]

    def settle(self):
        self.retry("kubectl wait --for condition=Ready pod/lance-{0,1,2}")
        self.retry("kubectl exec lance-0 -- lnc cluster health")


class Client:
    """A client runs ledger.py in a pod of the namespace `clients`, or in the network `outside`."""

    def __init__(self, where, settings):
        self.where, self.name, self.acknowledged = where, f"{where}-{time.time_ns()}", 0
        home = Namespace("clients")
        launcher = f"ip netns exec outside env PYTHONPATH={PLACE}/tools/python"
        if where == "inside":
            launcher = "kubectl exec -i ledger --"
            home.run("kubectl apply -f -; kubectl wait --for condition=Ready pod/ledger --timeout 5m", """
                apiVersion: v1
                kind: Pod
                metadata: {name: ledger}
                spec:
                  nodeName: machine-1
                  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
                  containers:
                    - name: ledger
                      image: client:1
                      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}""")
        command = shlex.join(["python3", "-c", (ROOT / "tests/k8s/ledger.py").read_text(), self.name,
                              *(f"{key}={value}" for key, value in settings.items())])
        self.log = STATE / "logs" / self.name
        with self.log.open("w") as log:
            self.process = subprocess.Popen(home.words(f"exec {launcher} {command}"), text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self.verify()

    def verify(self):
        """The method checks all records, and returns the slowest acknowledgement since its last call."""
        print(file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, self.log.read_text()[-3000:]
        verdict = json.loads(answer)
        assert not any(verdict["faults"].values()), (self.name, verdict)
        assert verdict["acknowledged"] > self.acknowledged, (self.name, verdict)
        self.acknowledged = verdict["acknowledged"]
        return verdict["slowest"]

    def stop(self):
        self.process.communicate(timeout=180)
