#!/usr/bin/env bash
# `./dev package`: leaves the packages, the tarball, the Python wheel, the image and the chart in
# build/packages. README.md beside this file says what is in them and why they are built like this. With
# --check it only says whether it can build here. With --cross it builds for arm64, into
# build/packages/arm64.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
cd "$here/../.."
out=$PWD/build/packages
work=$out/work
programs=$PWD/build/package-programs # as deep as build/release, whose objects the compiler cache then finds
client=$PWD/build/package-client
jobs=${JOBS:-$(nproc)}
machine=$(uname -m) architecture=$(dpkg --print-architecture 2>/dev/null || true)
sysroot= toolchain=() isal_options=() compiler=${CXX:-c++} debians_compiler=/usr/bin/g++
compiler=${compiler#ccache }
runnable=$work/shared # The programs in this folder print the completions and the manual pages.
if [ "${1:-}" = --cross ]; then
  out+=/arm64 work=$out/work programs+=-arm64 client+=-arm64 runnable=$work/emulated
  machine=aarch64 architecture=arm64 sysroot=$(readlink -m build/tools/arm64)
  toolchain=(-DCMAKE_TOOLCHAIN_FILE="$here/arm64/toolchain.cmake")
  compiler=arm64-g++ debians_compiler=/usr/bin/aarch64-linux-gnu-g++
  isal_options=(host_cpu=aarch64 arch=aarch64 CC=aarch64-linux-gnu-gcc AR=aarch64-linux-gnu-ar)
fi

die() { printf 'package: %s\n' "$*" >&2; exit 1; }
say() { printf '\n== %s\n' "$*"; }

. /etc/os-release
[ "${ID:-} ${VERSION_ID:-}" = "debian 12" ] ||
  die "packages are built in Debian 12: what is linked there also runs in Debian 13 and with every later glibc"
[ "${1:-}" != --check ] || exit 0

# The same commit gives the same packages.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || stat -c %Y CHANGELOG.md)
export SOURCE_DATE_EPOCH
version=$(sed -n 's/^project(lance VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)
# Between releases the date makes a later package the newer one.
git describe --tags --exact-match --match "v$version" >/dev/null 2>&1 ||
  version+=+$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)

# The upstream sources of libraries that Debian ships in shared form only.
sources() {
  local apt=$work/apt options isal_units="crc igzip" # LANCE uses the checksums and gzip.
  [ "$(cat "$work/sources/complete" 2>/dev/null)" != "$isal_units" ] || return 0
  say "fetching sources"
  rm -rf "$work/sources" && mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial" "$work/sources"
  printf 'deb-src [signed-by=%s] http://deb.debian.org/debian %s main\n' \
    /usr/share/keyrings/debian-archive-keyring.gpg "$VERSION_CODENAME" >"$apt/sources.list"
  options=(-qq -o "Dir::State::lists=$apt/lists" -o "Dir::Cache=$apt/cache"
    -o "Dir::Etc::sourcelist=$apt/sources.list" -o Dir::Etc::sourceparts=/dev/null
    -o APT::Sandbox::User=root)
  apt-get "${options[@]}" update
  (
    cd "$work/sources"
    apt-get "${options[@]}" source --tar-only libisal prometheus-cpp
    for archive in *.tar.*; do tar -xf "$archive"; done
    make -C libisal-* -f Makefile.unx -j "$jobs" units="$isal_units" "${isal_options[@]}" lib >/dev/null
    echo "$isal_units" >complete
  )
}

configure_programs() { # option...: all that the previous call has set otherwise
  PKG_CONFIG_PATH=$work/archives/lib/pkgconfig cmake -S . -B "$programs" -G Ninja \
    -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_UNITY_BUILD=ON -DLANCE_TESTS=OFF -DCMAKE_BUILD_WITH_INSTALL_RPATH=ON \
    -DCMAKE_PREFIX_PATH="$work/archives" "${toolchain[@]}" ${sysroot:+"-DCMAKE_FIND_ROOT_PATH=$work/archives"} \
    "$@" >/dev/null
}

build() {
  # Stripped by the linker: debug information names this clone, and the build ID would cover it.
  local lib name linked="-s -Wl,-z,relro,-z,now"
  sources
  say "building libraries"
  cmake -S "$here/archives" -B "$work/archives" -G Ninja -DCMAKE_BUILD_TYPE=Release \
    -DSOURCES="$work/sources" "${toolchain[@]}" >/dev/null
  cmake --build "$work/archives" -j "$jobs"

  say "building the programs and the client library"
  lib=$sysroot/usr/lib/$machine-linux-gnu
  # Debian's C++ library is older than the compiler. lnc contains the newer one. lance must share it
  # with CAF, and finds it in ../lib/lance.
  for name in libstdc++.so.6 libgcc_s.so.1; do
    install -D -m 644 -t "$work/lib/lance" "$("$compiler" -print-file-name=$name)"
    "$machine-linux-gnu-strip" --strip-unneeded "$work/lib/lance/$name"
    patchelf --remove-rpath "$work/lib/lance/$name" # It could lead to a folder such as /tmp.
  done
  rm -f "$programs/CMakeCache.txt"
  for name in shared:so static:a; do # The tarball has OpenSSL too.
    configure_programs -DCMAKE_EXE_LINKER_FLAGS="$linked" -DCMAKE_INSTALL_RPATH="\$ORIGIN/../lib/lance" \
      -DOPENSSL_SSL_LIBRARY="$lib/libssl.${name#*:}" -DOPENSSL_CRYPTO_LIBRARY="$lib/libcrypto.${name#*:}"
    cmake --build "$programs" -j "$jobs" --target lance
    configure_programs -DCMAKE_EXE_LINKER_FLAGS="$linked -static-libstdc++ -static-libgcc" \
      -DCMAKE_INSTALL_RPATH=
    cmake --build "$programs" -j "$jobs" --target lnc
    install -D -t "$work/${name%:*}" "$programs/lance" "$programs/lnc"
  done
  [ -z "$sysroot" ] || "$here/arm64/emulate.sh" "$work/shared" "$runnable"

  # Programs of others link this library together with Debian's C++ library.
  cmake -S . -B "$client" -G Ninja -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_UNITY_BUILD=ON \
    -DCMAKE_C_COMPILER="${debians_compiler%g++}gcc" -DCMAKE_CXX_COMPILER="$debians_compiler" \
    -DLANCE_PROGRAMS=OFF -DCMAKE_SHARED_LINKER_FLAGS=-s -DCMAKE_INSTALL_PREFIX=/usr \
    -DCMAKE_INSTALL_LIBDIR:PATH="lib/$machine-linux-gnu" \
    -DCMAKE_INSTALL_DOCDIR=share/doc/liblance-client-dev "${toolchain[@]}" >/dev/null
  cmake --build "$client" -j "$jobs"
}

# The licenses of what the programs contain.
copyright() {
  local package
  cat <<TEXT
LANCE: a clustered log broker. Licensed under the Apache License, Version 2.0, which Debian has in
/usr/share/common-licenses/Apache-2.0.

The programs also contain the libraries below.
TEXT
  for package in $(<"$here/libraries") "$@"; do
    printf '\n---- %s\n\n' "$package"
    cat "/usr/share/doc/$package/copyright"
  done
}

# What both the package and the tarball install below their prefix, but for the programs.
shared_files() { # prefix
  install -d "$1"/share/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d} \
    "$1"/share/man/man{1,8} "$1"/share/lance
  "$runnable/lnc" completion bash >"$1/share/bash-completion/completions/lnc"
  "$runnable/lnc" completion zsh >"$1/share/zsh/vendor-completions/_lnc"
  "$runnable/lnc" completion fish >"$1/share/fish/vendor_completions.d/lnc.fish"
  python3 -B "$here/man_page.py" "$runnable/lnc" "produce, consume and administer with the log broker LANCE" \
    >"$1/share/man/man1/lnc.1"
  python3 -B "$here/man_page.py" "$runnable/lance" "server of the log broker LANCE" >"$1/share/man/man8/lance.8"
  cp -r config/alerts.yml config/grafana config/renamed_events.sed "$1/share/lance/"
}

# The unit, with the place of the program.
unit() { # program
  sed "1,/^\[Unit\]/{/^\[Unit\]/!d}; s#^ExecStart=/usr/bin/env lance #ExecStart=$1 #" config/lance.service
}

debian_packages() { # version of Debian
  local place=$work/debian-$1 files=$work/debian-$1/files lance library
  say "packages for Debian $1"
  rm -rf "$place" "${out:?}/debian-$1" && mkdir -p "$files" "$out/debian-$1"
  cp -r "$here/debian" "$place/"
  lance=$files/lance library=$files/liblance-client-dev
  install -D -t "$lance/usr/bin" "$work/shared/lance" "$work/shared/lnc"
  cp -r "$work/lib" "$lance/usr/"
  shared_files "$lance/usr"
  install -D -m 644 -t "$lance/etc/lance" "$here/lance.toml"
  install -D -m 644 -t "$lance/usr/share/doc/lance" docs/*.md
  DESTDIR=$library cmake --install "$client" >/dev/null
  rm "$library/usr/share/doc/liblance-client-dev/LICENSE"
  cp CHANGELOG.md "$files/"
  unit /usr/bin/lance >"$place/debian/lance.service"
  copyright libstdc++6 >"$place/debian/copyright"
  printf 'lance (%s~deb%s) stable; urgency=medium\n\n  * %s\n\n -- %s  %s\n' "$version" "$1" \
    "Built from this version's sources; changelog.gz lists the changes." \
    "$(sed -n 's/^Maintainer: //p' "$here/debian/control")" \
    "$(date -u -R -d "@$SOURCE_DATE_EPOCH")" >"$place/debian/changelog"
  (cd "$place" && LANCE_SYSROOT=$sysroot dpkg-buildpackage --build=binary --no-sign \
    --host-arch "$architecture" >"$place.log" 2>&1) ||
    { tail -n 40 "$place.log" >&2; die "dpkg-buildpackage failed"; }
  mv "$work"/*"~deb$1"_*.deb "$out/debian-$1/"
}

# Prints the shared libraries of a program as ldd does.
linked_libraries() { # program
  if [ -z "$sysroot" ]; then
    ldd "$1"
  else
    qemu-aarch64 -L "$sysroot" -E LD_TRACE_LOADED_OBJECTS=1 "$1" | sed "s#=> /#=> $sysroot/#"
  fi
}

tarball_and_wheel() {
  local name=lance-$version-linux-$machine root
  root=$work/tarball/$name
  say "tarball"
  rm -rf "$work/tarball" "$out"/*.tar.gz
  install -D -t "$root/bin" "$work/static/lance" "$work/static/lnc"
  # CAF, which distributions other than Debian's do not have in our version.
  install -D -m 644 -t "$root/lib/lance" "$work"/lib/lance/* $(linked_libraries "$work/static/lance" |
    sed -n 's/.* => \(.*\/libcaf_.*\.so[.0-9]*\) .*/\1/p')
  shared_files "$root"
  cp "$here/lance.toml" "$root/share/lance/"
  unit /usr/local/bin/lance >"$root/share/lance/lance.service"
  cp LICENSE CHANGELOG.md "$root/"
  cp -r docs "$root/"
  copyright libssl-dev libstdc++6 >"$root/COPYRIGHT"
  tar -C "$work/tarball" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX \
    --mtime="@$SOURCE_DATE_EPOCH" -c "$name" | gzip -n >"$out/$name.tar.gz"
  say "wheel"
  rm -f "$out"/*.whl
  python3 -B "$here/wheel.py" "$version" "$root" "$out"
}

image_and_chart() {
  say "image and chart"
  rm -f "$out"/*.oci.tar "$out"/*.tgz
  python3 -B k8s/package.py "$work/shared" "$out" --version "$version" ${sysroot:+--arm64 "$sysroot"}
}

build
debian_packages 12
debian_packages 13
tarball_and_wheel
image_and_chart
say "packages"
find "$out" -maxdepth 2 -path "$out/arm64" -prune -o \( -name '*.deb' -o -name '*.tar.gz' -o -name '*.whl' -o -name '*.oci.tar' \
  -o -name '*.tgz' \) -printf '%P  %s bytes\n' | sort
