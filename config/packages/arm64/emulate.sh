#!/usr/bin/env bash
# emulate.sh FROM TO: makes the arm64 programs FROM/lance and FROM/lnc runnable on this machine, as
# TO/lance and TO/lnc. Each is a script that calls qemu-user, so the kernel needs no binfmt_misc.
# Copies of the programs lie beside the scripts, because each program starts the other from there.
set -euo pipefail
sysroot=$(readlink -f "$(dirname "$(readlink -f "$0")")/../../../build/tools/arm64")
mkdir -p "$2"
for name in lance lnc; do
  install "$1/$name" "$2/$name.arm64"
  printf '#!/usr/bin/env bash\nexec qemu-aarch64 -L %q -0 %s "$0.arm64" "$@"\n' "$sysroot" $name >"$2/$name"
  chmod +x "$2/$name"
done
