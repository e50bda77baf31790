#!/bin/bash
# The script runs a real Kubernetes on one machine, from packages, in the directory CLUSTER.
#
#   cluster.sh packages        downloads and unpacks the programs; installs nothing
#   cluster.sh up              starts three machines with the images in CLUSTER/images
#   cluster.sh machine N       starts one more machine
#   cluster.sh load            imports the images again
#   cluster.sh inside COMMAND  runs a command, such as kubectl or helm, in the cluster's namespaces
#   cluster.sh down            ends all processes and removes their data; keeps the packages
#
# It needs Debian 12, pip, micromamba and root. Root only maps user ids: the cluster runs in user,
# network, mount and process namespaces whose root is an unprivileged user of the host. So it cannot
# change the host's sysctls and cgroups, no route leads out, and it ends with its first process.
set -euo pipefail
: "${CLUSTER:?name a folder in CLUSTER}"
FIRST_USER=${FIRST_USER:-1500000} # The host must not use the 65,536 user ids from here on.
self=$(readlink -f "$0") tools=$CLUSTER/tools state=$CLUSTER/state
api=192.0.2.100 dns=192.0.2.53 # Machine N is 192.0.2.N, and its pods are in 10.244.N.0/24.

# `until_ok SECONDS COMMAND...` repeats the command until it succeeds.
until_ok() {
  local end=$((SECONDS + $1)); shift
  until "$@" >/dev/null 2>&1; do ((SECONDS < end)) || { echo "never succeeded: $*" >&2; return 1; }; sleep 2; done
}

# The function prints the id of the cluster's first process, unless another process has it by now.
first_process() {
  local pid started
  [ -e "$CLUSTER/first" ] && read -r pid started <"$CLUSTER/first" &&
    [ "$(cut -d' ' -f22 "/proc/$pid/stat" 2>/dev/null)" = "$started" ] && echo "$pid"
}

inside() {
  local pid; pid=$(first_process) || { echo "the cluster is not up" >&2; return 1; }
  nsenter -t "$pid" -U -n -m -p -u -i -C -S 0 -G 0 --wdns="$state" env -i CLUSTER="$CLUSTER" HOME="$state" \
    KUBECONFIG="$state/kubeconfig" GOMAXPROCS=2 LD_LIBRARY_PATH="$tools/deb/usr/lib/$(uname -m)-linux-gnu" \
    PATH="$tools/bin:$tools/conda/bin:$tools/deb/usr/bin:$tools/deb/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin" "$@"
}

packages() {
  mkdir -p "$tools/deb"
  [ -x "$tools/conda/bin/kubelet" ] || micromamba create -y --always-copy -p "$tools/conda" -c conda-forge \
    kubernetes-server=1.34 kubernetes-client=1.34 etcd coredns
  [ -x "$tools/deb/usr/sbin/runc" ] || (cd "$tools/deb" &&
    apt-get -qq download containerd runc containernetworking-plugins \
    nftables libnftables1 libnftnl11 libxtables12 libjansson4 libmnl0 libedit2 &&
    for file in *.deb; do dpkg -x "$file" . && rm "$file"; done)
  [ -d "$tools/python" ] || python3 -m pip install -q --target "$tools/python" --python-version 3.11 \
    --only-binary :all: confluent-kafka==2.16.2
  chmod -R a+rX "$tools"
}

up() {
  ! first_process >/dev/null || { echo "the cluster is up already" >&2; return 1; }
  rm -rf "$state"; mkdir -p "$state/logs"
  cp "$self" "$state/self"; chown -R "$FIRST_USER:$FIRST_USER" "$state"
  setsid setpriv --reuid "$FIRST_USER" --regid "$FIRST_USER" --clear-groups \
    unshare --user --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc \
    env -i -C / bash -c 'while :; do sleep 3600 & wait; done' </dev/null >/dev/null 2>&1 &
  local parent=$! pid
  until_ok 60 pgrep -P "$parent"; pid=$(pgrep -P "$parent")
  echo "$pid $(cut -d' ' -f22 "/proc/$pid/stat")" >"$CLUSTER/first"
  for map in uid_map gid_map; do echo "0 $FIRST_USER 65536" >"/proc/$pid/$map"; done
  inside bash "$state/self" _control_plane
  for ((n = 1; n <= 3; n++)); do machine "$n"; done
}

start() { local log=$1; shift; setsid "$@" </dev/null >>"$state/logs/$log" 2>&1 & }

_control_plane() {
  mount --make-rprivate /
  # The kubelet reads /sys and the cgroups, so the namespaces get their own, read-only.
  local hierarchies; hierarchies=$(awk '$3 ~ /^cgroup/ { sub(/^rw,([a-z]+,)*relatime,?/, "", $4); print $2, $3, $4 }' /proc/mounts)
  mount -t sysfs -o ro sysfs /sys
  grep -q '^/sys/fs/cgroup ' <<<"$hierarchies" || mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r place type options; do
    mkdir -p "$place"; mount -t "$type" -o "ro,$options" "$type" "$place"
  done <<<"$hierarchies"
  mount -t tmpfs tmpfs /run # The mount hides the host's sockets.
  ip link set lo up; ip link add machines type bridge; ip link set machines up
  ip address add $api/24 dev machines; ip address add $dns/32 dev machines
  ip route add 10.96.0.0/16 dev machines; echo 1 >/proc/sys/net/ipv4/ip_forward
  # The network "outside" reaches the machines, but no pod, no service and no DNS.
  ip netns add outside; ip link add outside type veth peer name uplink netns outside
  ip address add 198.51.100.1/24 dev outside; ip link set outside up
  ip -n outside address add 198.51.100.2/24 dev uplink; ip -n outside link set uplink up
  ip -n outside route add 192.0.2.0/29 via 198.51.100.1
  : >resolv.conf; mount --bind resolv.conf /etc/resolv.conf

  openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=api -addext "subjectAltName=IP:$api,IP:10.96.0.1,DNS:kubernetes.default.svc" \
    -keyout api.key -out api.crt 2>/dev/null
  local token; token=$(openssl rand -hex 16); echo "$token,admin,admin,system:masters" >api.csv
  cat >kubeconfig <<END
---
{apiVersion: v1, kind: Config, current-context: c, users: [{name: u, user: {token: "$token"}}],
 clusters: [{name: c, cluster: {server: "https://$api:6443", certificate-authority: $state/api.crt}}],
 contexts: [{name: c, context: {cluster: c, user: u}}]}
END
  start etcd etcd --data-dir etcd --unsafe-no-fsync --logger zap --log-level error
  start api kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $api --advertise-address $api \
    --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file api.csv --authorization-mode RBAC \
    --service-account-key-file api.crt --service-account-signing-key-file api.key \
    --service-account-issuer https://kubernetes.default.svc.cluster.local \
    --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
    --enable-priority-and-fairness=false
  until_ok 600 kubectl get --raw /readyz
  start controllers kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --service-account-private-key-file api.key --root-ca-file api.crt --node-monitor-grace-period 120s
  start scheduler kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  start proxy kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --hostname-override machine-1 \
    --bind-address 192.0.2.1 --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  cat >Corefile <<END
cluster.local:53 {
  bind $dns
  kubernetes {
    kubeconfig $state/kubeconfig c
    ttl 30
  }
  cache 30
}
.:53 { # No other name exists.
  bind $dns
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
  start dns coredns -conf Corefile
  kubectl apply -f - <<END
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
 volumeBindingMode: WaitForFirstConsumer, allowVolumeExpansion: true,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
}

machine() { inside unshare --mount --uts bash "$state/self" _machine "$1"; }

_machine() {
  local n=$1 name=machine-$1 home=$state/machine-$1 zone=zone-$((($1 - 1) % 3 + 1))
  mkdir -p "$home"/{lib,log,cni}; cd "$home"; hostname "$name"
  mount --bind lib /var/lib; mount --bind log /var/log; mount -t tmpfs tmpfs /run; mount --make-rshared /
  ip address add "192.0.2.$n/32" dev machines
  cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp",
 "ipam": {"type": "host-local", "subnet": "10.244.$n.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "client:1"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = { bin_dir = "$tools/deb/usr/lib/cni", conf_dir = "$home/cni" }
END
  cat >kubelet.yaml <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, address: 192.0.2.$n, healthzPort: 0,
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}, authorization: {mode: AlwaysAllow},
 containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock", clusterDNS: [$dns], clusterDomain: cluster.local,
 featureGates: {KubeletInUserNamespace: true}, cgroupsPerQOS: false, enforceNodeAllocatable: [], failSwapOn: false,
 makeIPTablesUtilChains: false, localStorageCapacityIsolation: false, imageGCHighThresholdPercent: 100,
 evictionHard: {memory.available: "0%"}, hairpinMode: none, resolvConf: ""}
END
  start "containerd-$n" containerd --config containerd.toml --log-level warn
  until_ok 300 ctr version
  echo $! >containerd.pid; _load
  start "kubelet-$n" kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "192.0.2.$n" \
    --node-labels "topology.kubernetes.io/zone=$zone" --housekeeping-interval 60s
  for disk in {1..24}; do # A disk belongs to a zone and has lost+found, as in a cloud.
    mkdir -p "$state/disks/$n-$disk"; mkdir -m 700 "$state/disks/$n-$disk/lost+found"
    cat <<END
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-$n-$disk}, spec: {storageClassName: local,
 capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce], local: {path: $state/disks/$n-$disk}, nodeAffinity: {required:
 {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [$zone]}]}]}}}}
END
  done | kubectl apply -f - >/dev/null
  until_ok 600 kubectl wait --for condition=Ready "node/$name"; echo "$name is ready"
}

# The images also get the names that the manual gives them.
_load() {
  local file name
  for file in "$CLUSTER"/images/*.tar; do ctr -n k8s.io images import "$file" >/dev/null; done
  for name in $(ctr -n k8s.io images list --quiet | grep ^docker.io/library/lance:); do
    ctr -n k8s.io images tag --force "$name" "registry.example/${name##*/}" >/dev/null
  done
}

load() {
  local file
  for file in "$state"/machine-*/containerd.pid; do inside nsenter -t "$(<"$file")" -m bash "$state/self" _load; done
}

down() {
  local pid
  if pid=$(first_process); then kill -KILL "$pid"; until_ok 120 test ! -e "/proc/$pid/ns/net"; fi
  rm -rf --one-file-system "$state" "$CLUSTER/first"
}

case ${1:-} in
packages | up | machine | load | down | inside | _control_plane | _machine | _load) "$@" ;;
*) sed -n '2,/^set /s/^# \?//p' "$self"; exit 2 ;;
esac
