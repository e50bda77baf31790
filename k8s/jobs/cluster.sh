# The functions of this file look at the pods of the StatefulSet NAME, and run lnc against them.
. "${BASH_SOURCE[0]%/*}/kubernetes.sh"

pods_path=/api/v1/namespaces/$namespace/pods
credentials=${CREDENTIALS_DIR:-/etc/lance-client}

# The filter gives the TLS mode of a pod, or of a pod template: off, optional or required.
tls_mode='(.metadata.annotations["lance/tls"] //
  if any(.spec.volumes[]?; .name == "tls") then "required" else "off" end)'

# `read_pods` stores what `pods` evaluates. It asks for each name, as the Job may not list pods.
read_pods() {
  get "$pods_path/$NAME-[0-8]" | jq --slurp 'map(
    ([.status.containerStatuses[]? | select(.name == "lance")][0]) as $container | {
      id: (.metadata.name | split("-")[-1] | tonumber),
      name: .metadata.name,
      uid: .metadata.uid,
      revision: .metadata.labels["controller-revision-hash"],
      address: (.status.podIP // "" | if contains(":") then "[\(.)]:1992" else "\(.):1992" end),
      terminating: (.metadata.deletionTimestamp != null),
      running: ($container.state.running != null),
      started: ($container.started == true),
      ready: (.metadata.deletionTimestamp == null and
              any(.status.conditions[]?; .type == "Ready" and .status == "True")),
      ready_since: (first(.status.conditions[]? | select(.type == "Ready" and .status == "True") |
                          .lastTransitionTime // empty | fromdate) // 0),
      reason: ($container.state.waiting.reason //
               first(.status.conditions[]? | select(.status == "False") | .message // empty) //
               .status.phase),
      tls: '"$tls_mode"',
      auth: any(.spec.volumes[]; .name == "admin")
    })' >"$work/pods"
}

# `pods FILTER` and `members FILTER` print what jq makes of the pods, or of the cluster's nodes.
pods() { jq --raw-output "$1" "$work/pods"; }
members() { jq --raw-output --slurp "$1" "$work/members"; }
read_members() { read_pods && cluster --json --timeout 10s cluster nodes >"$work/members"; }

# `check_tls MODE` ends the Job if a new pod with this mode could not reach the present ones.
check_tls() {
  [ "$(pods "any(.started and ([.tls, \"$1\"] | sort) == [\"off\", \"required\"])")" = false ] ||
    die "nodes that require TLS cannot reach nodes without it. First upgrade with" \
      "--set tls.enabled=true,tls.allowPlaintext=true or to overlays/tls-optional, then to what you want."
}

# `cluster WORD...` runs lnc. While authentication is switched on or off, some pods demand the token
# and the others reject it, so both kinds are asked in turn.
cluster() {
  local tls auth servers options code=5 groups
  groups=$(pods 'map(select(.running and (.terminating | not))) |
    (if any(.started) then map(select(.started)) else . end) | all(.tls != "off") as $tls |
    group_by(.auth)[] | "\($tls) \(.[0].auth) \(sort_by(.ready | not) | map(.address) | join(","))"')
  if [ -z "$groups" ]; then
    say "no pod of $NAME is running"
    pods '.[] | "\(.name): \(.reason)"' >&2
    return $code
  fi
  while read -r tls auth servers; do
    options=(--server "$servers")
    [ "$tls" = false ] || options+=(--tls-ca "$credentials/ca.crt" --tls-server-name "$NAME-0.$NAME")
    [ "$auth" = false ] || options+=(--token-file "$credentials/password")
    lnc "${options[@]}" "$@" </dev/null && return
    code=$?
    ((code == 4 || code == 5)) || break
  done <<<"$groups"
  return $code
}

# `change GOAL WORD...` runs lnc with its output in the log, and repeats it while the cluster is
# unavailable (exit code 5). A move can take hours, so one attempt uses at most a minute of the patience.
change() {
  local code began spent waited=0
  while true; do
    await "the Kubernetes API answers" read_pods
    began=$SECONDS
    cluster "${@:2}" && return
    code=$?
    ((code == 5)) || die "lnc ${*:2} ended with exit code $code"
    ((waited < patience)) || die "the cluster stayed unavailable, while waiting until $1"
    sleep 5
    spent=$((SECONDS - began))
    waited=$((waited + (spent < 60 ? spent : 60)))
  done
}

# `balance GOAL OPTION...` moves replicas at the pace of MOVE_INTERVAL, or at that of lnc.
balance() {
  change "$1" --timeout 1m cluster balance --yes ${MOVE_INTERVAL:+--interval "$MOVE_INTERVAL"} "${@:2}"
}
