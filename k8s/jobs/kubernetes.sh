# The programs of the Jobs share these functions: requests to the Kubernetes API, and waiting.
set -euo pipefail
shopt -s inherit_errexit

account=${SERVICE_ACCOUNT_DIR:-/var/run/secrets/kubernetes.io/serviceaccount}
namespace=$(<"$account/namespace")
patience=${PATIENCE_SECONDS:-180}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM

say() { printf '%s\n' "$*" >&2; }
die() {
  say "failed: $*"
  exit 1
}

# `request METHOD PATH [CURL_OPTION...]` prints the answer of the API server, also a refusal.
request() {
  local host=$KUBERNETES_SERVICE_HOST type=application/json
  [[ $host != *:* ]] || host="[$host]"
  [ "$1" != PATCH ] || type=application/merge-patch+json
  curl --silent --show-error --max-time 30 --cacert "$account/ca.crt" --request "$1" \
    --header @<(printf 'Authorization: Bearer %s' "$(<"$account/token")") \
    --header "Content-Type: $type" "${@:3}" "https://$host:$KUBERNETES_SERVICE_PORT$2"
}

# `get PATH` prints each object that exists on one line. The path may contain a range: pod-[0-8].
get() {
  request GET "$1" --fail-early | jq --compact-output '
    if .kind != "Status" then . elif .code == 404 then empty else .message + "\n" | halt_error(1) end'
}

# `send METHOD PATH` sends its standard input, and fails with the reason of a refusal.
send() {
  request "$1" "$2" --data-binary @- |
    jq 'select(.kind == "Status" and .status == "Failure") | .message + "\n" | halt_error(1)'
}

# `await GOAL COMMAND...` repeats the command until it succeeds, and ends the Job with the command's
# last output when it has failed for PATIENCE_SECONDS. The shell ignores `set -e` within the command.
await() {
  local goal=$1 deadline=
  shift
  until "$@" >"$work/output" 2>&1; do
    if [ -z "$deadline" ]; then
      say "waiting until $goal"
      deadline=$((SECONDS + patience))
    fi
    ((SECONDS < deadline)) || die "waited $patience s until $goal:"$'\n'"$(<"$work/output")"
    sleep 2
  done
  cat "$work/output"
}
