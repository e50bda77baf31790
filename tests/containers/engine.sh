#!/bin/bash
# engine.sh PROGRAMS COMMAND...
#
# The script starts a Docker engine with containerd and runc, loads the image with lance and lnc of
# the directory PROGRAMS as lance:test, runs the command with `docker` and `docker compose`, and
# removes everything. It needs root, Debian 12 and micromamba.
#
# The engine and the command run in network, mount and process namespaces of their own. No route
# leads out, and published ports are on the command's 127.0.0.1. They do share the machine's files,
# so check the volumes of a foreign compose file first.
set -euo pipefail
self=$(readlink -f "$0") root=${self%/tests/*}
tools=$root/build/tools/docker

wait_until() {
  local end=$((SECONDS + 120))
  until "$@" &>/dev/null; do
    ((SECONDS < end)) || { tail -n 20 "$place/log"; echo "never succeeded: $*"; exit 1; } >&2
    sleep 0.2
  done
}

inside() {
  mount -t tmpfs tmpfs /run # The mount hides the machine's sockets.
  echo "nameserver 127.0.0.1" >"$place/resolv.conf"
  [ ! -e /etc/resolv.conf ] || mount --bind "$place/resolv.conf" /etc/resolv.conf
  ip link set lo up
  unset "${!DOCKER_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
  export PATH=$tools/usr/bin:$tools/usr/sbin:$PATH
  export DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=$place/client
  export TESTCONTAINERS_RYUK_DISABLED=true # Ryuk would get the engine's socket.
  export TESTCONTAINERS_HOST_OVERRIDE=localhost # Otherwise it may pull an image to find the host.
  mkdir -p "$DOCKER_CONFIG/cli-plugins"
  ln -s "$tools/usr/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins/"
  printf 'version = 2\ndisabled_plugins = ["%s", "%s"]\n' \
    io.containerd.internal.v1.opt io.containerd.grpc.v1.cri >"$place/containerd.toml"
  echo "{\"deprecated-key-path\": \"$place/key.json\"}" >"$place/daemon.json"
  (
    libraries=lib/$(uname -m)-linux-gnu
    export LD_LIBRARY_PATH=$tools/usr/$libraries:$tools/$libraries
    export XTABLES_LIBDIR=$tools/usr/$libraries/xtables
    containerd --config "$place/containerd.toml" --root "$place/containerd" &
    wait_until ctr version
    dockerd --config-file "$place/daemon.json" --data-root "$place/docker" \
      --containerd /run/containerd/containerd.sock --cgroup-parent "${place##*/}" &
  ) </dev/null >>"$place/log" 2>&1
  wait_until docker version
  docker tag "$(docker load --quiet --input "$place/image.tar" | sed 's/^Loaded image: //')" lance:test
  "$@"
}

clean_up() {
  find /sys/fs/cgroup -depth -type d -path "*/${place##*/}*" -delete 2>/dev/null || true
  rm -rf --one-file-system "$place"
}

if [ $$ = 1 ] && [ "${1:-}" = --inside ]; then
  place=$2
  inside "${@:3}"
  exit
fi
(($# >= 2 && EUID == 0)) || { sed -n '2,/^set /s/^# \?//p' "$self" >&2; exit 2; }
"$root/tests/install_tools.sh" docker
place=$(mktemp -d /var/tmp/lance-engine-XXXXXX)
trap clean_up EXIT
for name in lance lnc; do strip -o "$place/$name" "$1/$name"; done
PYTHONPATH=$root/k8s python3 -B -c 'import package, pathlib, sys
sys.stdout.buffer.write(package.lance_image(pathlib.Path(sys.argv[1]), level=0))' "$place" >"$place/image.tar"
setpriv --pdeathsig KILL unshare --mount --net --pid --ipc --uts --fork --kill-child --mount-proc \
  "$self" --inside "$place" "${@:2}"
