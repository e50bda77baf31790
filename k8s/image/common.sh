# Functions that all scripts of the image share.

# `start` notes the node's addresses here. Every user can write to /dev/shm, also in a container
# with a read-only root. Containers may share it, so the name includes the host.
state=${IMAGE_STATE:-/dev/shm/lance-$HOSTNAME}
program=${0##*/}

say() { printf '%s: %s\n' "$program" "${*//[[:cntrl:]]/?}" >&2; }
fail() { say "$@"; exit 1; }
reject() { say "$@"; exit 2; }

# Prints the address at which this container reaches a listener that is bound to $1.
local_address() {
  case $1 in
  0.0.0.0:* | '[::]':*) echo "127.0.0.1:${1##*:}" ;;
  *) echo "$1" ;;
  esac
}

# `setting SECTION KEY` prints a text value from the output of `lance --print-config` on stdin.
setting() { sed -n "/^\[$1\]/,/^\[/s/^$2 = \"\([^\"]*\)\".*/\1/p"; }
