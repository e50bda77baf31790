"""A story is a row of steps in one namespace of the real cluster. Each step builds on those before."""

import re
import shlex
import subprocess
import time

from tests.k8s import rendered, sandbox
from tests.system.lib import certificates

UPGRADE = "helm upgrade lance k8s/chart --reuse-values --timeout 15m"
NODE_PORT = "external.type=NodePort,external.host=192.0.2.1,external.allowInsecure=true"
DELAY_MAX_SECONDS = 2

ACCOUNT_POD = """
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  nodeName: machine-1
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  volumes:
    - name: lance-token
      projected: {sources: [{serviceAccountToken: {path: token, audience: lance, expirationSeconds: 600}}]}
  containers:
    - name: writer
      image: client:1
      volumeMounts: [{name: lance-token, mountPath: /lance-token}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}"""
# The program prints the outcome of one record, or the reason for which its login is refused.
ACCOUNT_WRITER = """
import sys, time
from confluent_kafka import KafkaError, Producer
outcomes = []
producer = Producer({
    "bootstrap.servers": sys.argv[1], "security.protocol": "SASL_SSL", "ssl.ca.pem": CA,
    "sasl.mechanism": "OAUTHBEARER", "message.timeout.ms": 120_000,
    "oauth_cb": lambda _: (open("/lance-token/token").read(), time.time() + 60),
    "error_cb": lambda error: error.code() == KafkaError._AUTHENTICATION and outcomes.append(error)})
producer.produce("orders", "from-a-pod", on_delivery=lambda error, _: outcomes.append(error or "stored"))
while not outcomes:
    producer.poll(1)
print(outcomes[0])
"""
# The program reads the first record of the topic near once from each zone.
ZONE_READER = """
from confluent_kafka import Consumer, TopicPartition
for zone in ("zone-1", "zone-2", "zone-3"):
    consumer = Consumer(SETTINGS | {"client.rack": zone, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition("near", 0, 0)])
    assert consumer.poll(60).value() == b"hello"
    consumer.close()
"""


class Story(sandbox.Namespace):
    def __init__(self):
        super().__init__(type(self).__name__.lower())
        self.clients, self.stopped, self.delays = [], [], []

    @classmethod
    def steps(cls):
        return [name.removeprefix("step_") for name in vars(cls) if name.startswith("step_")]

    def connect(self):
        """The method starts the clients, unless they run, with the credentials that exist by now."""
        if self.clients:
            return
        secrets, settings = self.run("kubectl get secrets -o name").split(), {"debug": "broker"}
        if "secret/lance-tls" in secrets:
            settings |= {"security.protocol": "SSL", "ssl.ca.pem": self.secret("lance-tls", "ca.crt")}
        if "secret/lance-user-shop" in secrets:
            settings |= {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
                         "sasl.username": "shop",
                         "sasl.password": self.secret("lance-user-shop", "password")}
        servers = {"inside": {"bootstrap.servers": f"lance-client.{self.name}.svc:1992"}}
        if port := self.run("kubectl get services -o 'jsonpath={..nodePort}'"):
            servers["outside"] = {"bootstrap.servers": f"192.0.2.1:{port}", "metadata.recovery.strategy": "none"}
        for where, server in servers.items():
            self.clients.append(sandbox.Client(where, settings | server))

    def disconnect(self):
        while self.clients:
            self.stopped.append(self.clients.pop())
            self.stopped[-1].stop()

    def count(self, event, planned=True):
        """A missing record ends the story. A delay is noted, and fails the test at its end."""
        for client in self.clients:
            slowest = client.verify()
            line = (f"{event}, {client.where}: {client.acknowledged} records, "
                    f"slowest acknowledgement {slowest:.1f} s")
            print("  ", line, flush=True)
            if planned and slowest > DELAY_MAX_SECONDS:
                self.delays.append(f"{self.name}: {line}")

    def under_load(self, step):
        self.connect()
        self.manual(step)
        self.count(step)

    def check_records_of_stopped_clients(self, flags=""):
        stored = set(self.lnc(f"{flags} consume --topic orders").split())
        for client in self.stopped:
            missing = {f"{client.name}:{number}" for number in range(client.acknowledged)} - stored
            assert not missing, f"{len(missing)} records of {client.name} are lost"

    def strand_first_pod(self):
        """The method leaves lance-0 pending, and returns the command that gives it a machine again."""
        machine = self.get("pod lance-0")["spec"]["nodeName"]
        zone = self.get(f"node {machine}")["metadata"]["labels"]["topology.kubernetes.io/zone"]
        selector = f"-l topology.kubernetes.io/zone={zone}"
        self.run(f"kubectl cordon {selector}; kubectl delete pod lance-0")
        return f"kubectl uncordon {selector}"


class Chart(Story):
    def paste_notes(self):
        self.run(re.search(r"(?ms)^\(umask.*?^\)$", self.run("helm get notes lance"))[0])

    def credentials(self):
        return [each["data"] for each in self.get("secrets -l lance/generated-for=lance")["items"]]

    def read_from_own_zone(self, lnc):
        """A follower of the release eu must serve the consumer whose client.rack is its zone."""
        settings = {"bootstrap.servers": f"eu-lance-client.{self.name}.svc:1992",
                    "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512",
                    "ssl.ca.pem": self.secret("eu-lance-tls", "ca.crt"), "sasl.username": "admin",
                    "sasl.password": self.secret("eu-lance-admin", "password").strip()}
        reader = shlex.quote(f"SETTINGS = {settings!r}\n{ZONE_READER}")
        self.run(f"""kubectl apply -f -; kubectl wait --for condition=Ready pod/writer --timeout 5m
            {lnc} topic create near --partitions 1 --replicas 3
            {lnc} produce --topic near --data hello""", ACCOUNT_POD)
        self.retry(f"""kubectl exec writer -- python3 -c {reader}
            for node in 0 1 2; do kubectl exec eu-lance-$node -- curl -s 127.0.0.1:9090/metrics; done |
              grep '^lance_follower_read_bytes_total.* [1-9]'""")
        self.run(f"kubectl delete pod writer --now; {lnc} topic delete near --yes")

    def step_install(self):
        self.manual("install")
        self.paste_notes()
        forward = re.search(r"(?m)^kubectl .*-external 9092$", self.run("helm get notes lance"))[0]
        consumed = self.run(f"""{forward} >forwarding 2>&1 & trap "kill $!" EXIT
            until grep -qs Forwarding forwarding; do sleep 1; done; rm forwarding
            echo hello | kcat -F lance-librdkafka.properties -P -t forwarded
            kcat -F lance-librdkafka.properties -C -t forwarded -c 1""")
        assert consumed == "hello\n", consumed
        console = self.get("service lance-console")["spec"]["clusterIP"]
        assert "<html" in self.run(f"curl --silent --fail http://{console}:8080/")

    def step_outside(self):
        key = self.secret("lance-tls", "tls.key")
        self.manual("node port")
        assert self.secret("lance-tls", "tls.key") == key
        self.paste_notes()
        kcat = "ip netns exec outside kcat -F lance-librdkafka.properties"
        assert self.run(f"{kcat} -C -t forwarded -c 1") == "hello\n"
        self.refused(f"{kcat} -X sasl.password=wrong -L", "(?i)authentication")

    def step_resources(self):
        pods = self.pod_ids()
        self.manual("resources")
        assert self.pod_ids() == pods
        assert "token:shop" in self.lnc("quota list")

    def step_service_accounts(self):
        self.manual("service accounts")
        self.settle()
        write = f"""kubectl exec -i writer -- python3 - lance-client.{self.name}.svc:1992"""
        program = f"CA = {self.secret('lance-tls', 'ca.crt')!r}\n{ACCOUNT_WRITER}"
        outcomes = {}
        for name in ("shop", "stranger"):
            home = sandbox.Namespace(name)
            home.run("kubectl apply -f -; kubectl wait --for condition=Ready pod/writer --timeout 5m",
                     ACCOUNT_POD)
            outcomes[name] = home.run(write, program)
            home.run("kubectl delete pod writer --now")
        assert "stored" in outcomes["shop"], outcomes
        assert "require does not admit" in outcomes["stranger"], outcomes
        assert "from-a-pod" in self.lnc("consume --topic orders")

    def step_new_password(self):
        pods = self.pod_ids()
        fetch = "kubectl get secret lance-admin -o 'jsonpath={.data.password}' | base64 -d"
        self.run(f"{fetch} >old-password")
        self.manual("new password")
        self.run("kubectl annotate pod/lance-{0,1,2} renew=files")  # The kubelet would take a minute.
        for number in range(3):
            login = f"kubectl exec -i lance-{number} -- lnc --token-file /dev/stdin topic list"
            self.retry(f"{fetch} | {login}")
            self.refused(f"{login} <old-password", "exit code 4")
        assert self.pod_ids() == pods

    def step_pod_down(self):
        self.connect()
        pods = self.pod_ids()
        release = self.strand_first_pod()
        self.refused(f"{UPGRADE} --set config.kafka.num_partitions=6,update.patienceSeconds=20",
                     "no majority without node 2")
        assert self.pod_ids()[1:] == pods[1:]
        machine = self.get("pod lance-1")["spec"]["nodeName"]
        self.refused(f"kubectl drain {machine} --pod-selector app.kubernetes.io/name=lance "
                     "--timeout 8s", "disruption budget")
        self.run(f"kubectl uncordon {machine}; {release}")
        self.count("update with a pod down")
        self.under_load("update")
        assert not set(self.pod_ids()) & set(pods)

    def step_bad_update(self):
        self.connect()
        pods = self.pod_ids()
        self.refused(f"{UPGRADE} --set config.log.level=loud,update.patienceSeconds=30",
                     "lance-2 is not ready")
        self.under_load("go back")
        assert self.pod_ids()[:2] == pods[:2]

    def step_helm_times_out(self):
        """The Job replaces all pods although Helm has given up, and has deleted some hooks."""
        self.connect()
        pods = self.pod_ids()
        self.refused("helm upgrade lance k8s/chart --reuse-values --timeout 40s "
                     "--set config.kafka.num_partitions=5,update.pauseSeconds=20",
                     "post-upgrade hooks failed")
        self.run("kubectl wait job/lance-update --for condition=Complete --timeout 10m")
        assert not set(self.pod_ids()) & set(pods)
        self.run(f"{UPGRADE} --set update.pauseSeconds=5")
        self.count("update after Helm's timeout")

    def step_drain(self):
        self.connect()
        self.manual("drain")
        self.settle()
        self.count("drain")

    def step_lost_volume(self):
        self.connect()
        volume = self.get("pvc data-lance-2")["spec"]["volumeName"]
        self.manual("lost volume")
        self.settle()
        assert self.get("pvc data-lance-2")["spec"]["volumeName"] != volume
        self.count("lost volume", planned=False)

    def step_scale(self):
        self.disconnect()
        sandbox.need_machines(5)
        pods = self.pod_ids()
        self.under_load("five nodes")
        nodes = self.nodes()
        assert len(nodes) == 5 and all(node["replicas"] >= 3 for node in nodes), nodes
        self.lnc("topic create single --partitions 1 --replicas 1 --mode L1")
        self.lnc("cluster move single/0 4 --wait")
        self.lnc("produce --topic single --data last")
        self.under_load("three nodes")
        assert [node["id"] for node in self.nodes()] == [0, 1, 2]
        assert self.lnc("consume --topic single") == "last\n"
        self.lnc("topic delete single --yes")
        self.refused(f"{UPGRADE} --set nodes=1", "allow-fewer-replicas")
        assert self.pod_ids() == pods

    def step_two_lost_volumes(self):
        self.connect()
        self.disconnect()
        self.settle()
        self.manual("two lost volumes")
        self.settle()
        self.check_records_of_stopped_clients()
        self.connect()
        self.count("two lost volumes", planned=False)

    def step_larger_volumes(self):
        pods = self.pod_ids()
        self.under_load("larger volumes")
        template, = self.get("statefulset lance")["spec"]["volumeClaimTemplates"]
        for claim in (template, self.get("pvc data-lance-1")):
            assert claim["spec"]["resources"]["requests"] == {"storage": "40Gi"}
        assert self.pod_ids() == pods

    def step_second_release(self):
        """The packed chart runs as another user, grows from one node, and reuses a drained volume."""
        self.disconnect()
        lnc, scale = "kubectl exec eu-lance-0 -- lnc", "helm upgrade eu lance.tgz --reuse-values --set"
        self.run("helm install eu lance.tgz --set nodes=1,zones.fromNode=true "
                 "--set podSecurityContext.runAsUser=4711,podSecurityContext.fsGroup=4711")
        self.run(f"helm test eu; {lnc} produce --topic own --create --data kept; {scale} nodes=3")
        assert self.run(f"{lnc} cluster nodes").count("zone-") == 3
        self.read_from_own_zone(lnc)
        self.run(f"{scale} nodes=1,update.allowFewerReplicas=true; {scale} nodes=3")
        self.retry(f"{lnc} cluster health")
        assert self.run(f"{lnc} cluster health") == "healthy: 3 nodes\n"
        assert self.run(f"{lnc} consume --topic own") == "kept\n"
        assert "orders" not in self.run(f"{lnc} topic list")
        self.run("helm test lance; helm uninstall eu")

    def step_reinstall(self):
        self.connect()
        self.disconnect()
        before = self.credentials()
        self.run("""helm get values lance -o yaml >values.yaml
            helm uninstall lance --cascade foreground --wait
            helm install lance lance.tgz -f values.yaml""")
        assert len(before) == 4 and self.credentials() == before
        self.check_records_of_stopped_clients()


class Takeover(Story):
    def versions(self):
        return {node["version"] for node in self.nodes()}

    def step_adopt(self):
        self.run("kubectl apply -k released/overlays/three")
        self.settle()
        self.lnc("topic create orders --partitions 6")
        volumes = "kubectl get pvc -o 'jsonpath={..volumeName}'"
        before = self.run(volumes)
        self.under_load("takeover")
        assert self.run(volumes) == before
        self.run(f"{UPGRADE} --set {NODE_PORT},external.port=30093")
        self.count("node port")
        self.disconnect()

    def step_version(self):
        released = self.versions()
        self.manual("one pod for each client")
        self.under_load("new version")
        assert not self.versions() & released
        self.under_load("go back")
        assert self.versions() == released
        self.under_load("new version")
        create = "kubectl exec lance-0 -- lnc topic create compacted --compact"
        self.refused(create, "--finish")
        self.under_load("finish")
        self.run(create)
        self.run(sandbox.COMMANDS["one pod for each client"].replace("ClientIP", "None"))

    def step_tls(self):
        self.connect()
        self.refused(f"{UPGRADE} --set tls.enabled=true", "tls.allowPlaintext=true")
        self.under_load("offer security")
        self.lnc("topic set orders --max-age 7d")
        self.under_load("resources")
        self.disconnect()
        self.under_load("require security")
        self.refused("kubectl exec lance-0 -- lnc -s 127.0.0.1 --timeout 5s topic list", "TLS")
        self.check_records_of_stopped_clients()


class Overlay(Story):
    def edit(self, old, new):
        self.run(f"sed -i 's|{old}|{new}|' k8s/overlays/mine/kustomization.yaml")

    def create_certificate_of_manual(self):
        text = re.search(r"```yaml\n(apiVersion: cert-manager.*?)```", sandbox.MANUAL, re.S)[1]
        names = rendered.yaml().safe_load(text.replace("NAMESPACE", self.name))["spec"]["dnsNames"]
        (folder := sandbox.STATE / f"certificates-{time.time_ns()}").mkdir()
        made = certificates.Certificates(str(folder))
        made.authority("ca")
        made.make("tls", "ca", ",".join(f"DNS:{name}" for name in names))
        subprocess.run(["chown", "-R", "--reference", sandbox.STATE, folder], check=True)
        self.run(f"kubectl create secret generic lance-tls --from-file={folder}/{{tls.crt,tls.key,ca.crt}}")

    def step_overlay_install(self):
        self.run("kubectl apply -k k8s/overlays/three")
        self.settle()
        self.lnc("topic create orders --partitions 6")
        self.manual("own overlay")
        self.connect()
        pods = self.pod_ids()
        release = self.strand_first_pod()
        self.run("kubectl apply -k k8s/overlays/mine")
        self.retry("kubectl logs job/lance-update | grep 'waiting until node 2 may be stopped'")
        assert self.pod_ids()[1:] == pods[1:]
        self.run(release)
        self.under_load("apply overlay")
        assert not set(self.pod_ids()) & set(pods)

    def step_overlay_scale(self):
        self.disconnect()
        sandbox.need_machines(4)
        self.under_load("grow overlay")
        self.under_load("shrink overlay")

    def step_overlay_tls(self):
        self.connect()
        self.create_certificate_of_manual()
        self.manual("own overlay")
        self.edit("three", "tls-optional")
        self.under_load("apply overlay")
        self.disconnect()
        self.edit("tls-optional", "tls")
        self.under_load("apply overlay")

    def step_overlay_auth(self):
        self.disconnect()
        self.manual("admin secret")
        self.manual("own overlay")
        self.edit("three", "tls")
        self.edit("safe-updates", "&, ../../components/auth, ../../components/external")
        self.manual("apply overlay")
        tls = "-s lance-0.lance:9092 --tls-ca /etc/lance-tls/ca.crt"
        self.refused(f"kubectl exec lance-0 -- lnc {tls} topic list", "exit code 4")
        self.check_records_of_stopped_clients(f"{tls} --token-file /etc/lance-admin/password")


class Manifests(Story):
    def step_one_file(self):
        self.manual("one file")
        self.lnc("produce --topic t --create --data hello")
        self.manual("one file")
        assert self.lnc("consume --topic t") == "hello\n"
        may = f"kubectl auth can-i --as system:serviceaccount:{self.name}:lance-update"
        self.run(f"{may} delete pod/lance-0")
        for action in ("delete pod/other-0", "list pods", "get secrets", "patch statefulset/lance"):
            self.refused(f"{may} {action}", "^no")

    def step_renamed(self):
        self.run("mkdir -p eu; cat >eu/kustomization.yaml; kubectl apply -k eu",
                 "{namePrefix: eu-, resources: [../k8s/overlays/three], "
                 "components: [../k8s/components/renamed]}")
        self.retry("kubectl exec eu-lance-0 -- lnc -s eu-lance-client cluster health |"
                   "grep '3 nodes'")

    def step_api(self):
        """The API server validates the objects for which this cluster has no controller."""
        self.run("""for file in definitions/*-crd.json definitions/*certificates.yaml; do
              kubectl apply --server-side -f $file
            done""")
        self.retry("kubectl wait --for condition=Established crd --all")
        accepted = self.run("helm template all k8s/chart -f - --set-file monitoring.rules=alerts.yml |"
                            "kubectl apply --dry-run=server --warnings-as-errors -f -",
                            (sandbox.ROOT / "tests/k8s/all_values.yaml").read_text())
        for kind in ("certificate.", "ingress.", "servicemonitor.", "prometheusrule.", "-external"):
            assert kind in accepted, accepted


STORIES = (Chart, Takeover, Overlay, Manifests)
