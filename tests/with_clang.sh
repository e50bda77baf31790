#!/usr/bin/env bash
# with_clang.sh [LAUNCHER...] CLANG -- GCC OPTION...
# Runs a compile command of g++ with clang. CMake has one compiler for all targets of a build, but a
# launcher for each.
set -eu
clang=()
until [ "$1" = -- ]; do clang+=("$1") && shift; done
# While clang precompiles a header, it would read the former result in the header's place.
for word; do [[ $word != *.gch ]] || rm -f "$word"; done
# Targets share a precompiled header only if they agree on these options.
precompile=(-pthread -fPIE -fpch-instantiate-templates -Xclang -fno-pch-timestamp)
# Clang's groups of warnings are wider than those of g++ with the same names.
exec "${clang[@]}" "${@:3}" "${precompile[@]}" \
  -Qunused-arguments -Wno-unknown-warning-option -Wno-sign-conversion \
  -Wno-missing-field-initializers -Wno-c2y-extensions # Catch2 uses __COUNTER__.
