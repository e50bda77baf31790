#!/usr/bin/env bash
# Installs the compilers, CMake and Python into build/tools, unless the machine's own are new enough.
# ./dev calls it after Debian's packages, and tests/install_tools.sh uses its functions.
#
#   toolchain.sh gcc|cross_gcc|clang|cmake|python...
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
tools=$PWD/build/tools
cxx=${CXX:-c++}
cxx=${cxx#ccache } # CMakeLists.txt adds the compiler cache anyway.
mkdir -p "$tools/installed"
export PATH=$tools:$PATH

at_least() { [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" = "$1" ]; } # wanted found

from_conda() { # folder what package...
  command -v micromamba >/dev/null ||
    { echo "LANCE needs $2. Install it, or install micromamba, which then fetches it."; return 1; }
  rm -rf "${tools:?}/$1"
  micromamba create -y -p "$tools/$1" -c conda-forge "${@:3}"
}

# Writes a script that calls a compiler. What it links finds the C++ library of GCC, except for the
# packaged programs, which bring that library along.
wrap_compiler() { # name gcc compiler option...
  local library
  library=$(dirname "$(readlink -f "$("$2" -print-file-name=libstdc++.so.6)")")
  cat >"$tools/$1" <<SCRIPT
#!/usr/bin/env bash
[[ \$* == *'\$ORIGIN'* || \$* == *-static-libstdc++* ]] || set -- "\$@" -Wl,-rpath,${library@Q}
exec $(printf '%q ' "${@:3}")"\$@"
SCRIPT
  chmod +x "$tools/$1"
  touch -r "$3" "$tools/$1" # The compiler cache takes a script with another time for a new compiler.
}

# conda-forge's GCC comes without its own glibc here, and learns the folders of Debian's libraries.
gcc_from_conda() { # folder what platform version machine package...
  local gcc=$tools/$1/bin/$5-conda-linux-gnu-gcc
  from_conda "$1" "$2" --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}"_linux-$3=$4" \
    {binutils_impl,ld_impl}"_linux-$3" "${@:6}"
  { "$gcc" -dumpspecs && printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$5"; } >specs
  mv specs "$(dirname "$("$gcc" -print-libgcc-file-name)")/"
}

install_gcc() {
  local name machine gcc
  rm -f "$tools"/{cc,c++,gcc,g++}
  ! has_toolchain gcc || return 0
  machine=$(uname -m) gcc=$tools/conda-gcc/bin/$(uname -m)-conda-linux-gnu
  gcc_from_conda conda-gcc "GCC 16" "${machine/x86_64/64}" 16 "$machine" {libgcc,libstdcxx}=16
  for name in cc c++ gcc g++; do wrap_compiler $name "$gcc-g++" "$gcc-$name" --sysroot=/; done
}

# config/packages/README.md says why this is not GCC 16.
install_cross_gcc() {
  local name gcc=$tools/conda-cross-gcc/bin/aarch64-conda-linux-gnu
  gcc_from_conda conda-cross-gcc "a cross compiler for arm64" aarch64 15.2 aarch64 libgcc libstdcxx
  for name in gcc g++; do wrap_compiler "arm64-$name" "$gcc-g++" "$gcc-$name"; done
}

gcc_folder() { dirname "$(readlink -f "$(env "$1" -print-libgcc-file-name)")"; } # compiler

# Clang takes the C++ library of Debian's GCC unless it is given another.
install_clang() {
  local name
  rm -f "$tools"/clang{,++}-22
  ! has_toolchain clang || return 0
  for name in clang{,++}-22; do
    wrap_compiler "$name" "$cxx" "/usr/bin/$name" -Qunused-arguments "--gcc-install-dir=$(gcc_folder "$cxx")"
  done
}

install_cmake() {
  rm -f "$tools"/{cmake,ctest}
  ! has_toolchain cmake || return 0
  from_conda conda-cmake "CMake 4.4" cmake=4.4
  ln -s conda-cmake/bin/{cmake,ctest} "$tools/"
}

install_python() {
  rm -f "$tools/python3"
  ! has_toolchain python || return 0
  from_conda conda-python "Python 3.15" python=3.15 pip
  ln -s conda-python/bin/python3 "$tools/"
}

has_toolchain() { # tool
  case $1 in
  # A fetched compiler replaces only c++ and g++. CMake checks the version of any other.
  gcc) [[ $cxx != [cg]++ ]] || at_least 16 "$(env "$cxx" -dumpversion)" ;;
  cross_gcc) [ -x "$tools/arm64-g++" ] ;;
  clang) [ "$(gcc_folder clang++-22)" = "$(gcc_folder "$cxx")" ] ;;
  cmake) at_least "cmake version 4.4" "$(env cmake --version | sed -n 1p)" ;;
  python) at_least "Python 3.15" "$(env python3 --version)" ;;
  esac &>/dev/null
}

# A tool that cannot be installed is an error. A tool is installed again when it is missing, or when
# its function install_TOOL, which has its version, has changed.
install_missing() { # test-of-presence tool...
  local tool recipe scratch
  for tool in "${@:2}"; do
    recipe=$(declare -f "install_$tool") || { echo "${0##*/}: there is no tool '$tool'" >&2; exit 2; }
    [[ $recipe != *pip_into* ]] || recipe+=$(python3 --version | cut -d . -f -2)
    [ "$recipe" = "$(cat "$tools/installed/$tool" 2>/dev/null)" ] && "$1" "$tool" && continue
    rm -f "$tools/installed/$tool"
    echo "installing $tool into build/tools"
    scratch=$(mktemp -d)
    trap "tail -n 30 ${scratch@Q}/log >&2; rm -rf ${scratch@Q}; echo '$tool could not be installed' >&2" EXIT
    (cd "$scratch"; "install_$tool") >"$scratch/log" 2>&1
    trap - EXIT
    rm -rf "$scratch"
    echo "$recipe" >"$tools/installed/$tool"
  done
}

[ "${BASH_SOURCE[0]}" != "$0" ] || install_missing has_toolchain "$@"
