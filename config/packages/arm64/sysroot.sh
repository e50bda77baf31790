#!/usr/bin/env bash
# sysroot.sh PACKAGE...: unpacks Debian's arm64 packages, with their dependencies, into
# build/tools/arm64. The script installs nothing: several of these packages would replace the
# machine's own. apt gets lists and a state of its own, so the script needs no root.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$(readlink -f "$0")")/../../.."
sysroot=$(readlink -m build/tools/arm64)
root=$sysroot.part apt=$sysroot.apt
trap 'rm -rf "$root" "$apt"' EXIT

. /etc/os-release
options=(-qq -o APT::Architecture=arm64 -o APT::Architectures::=arm64 -o Acquire::Languages=none
  -o "Dir::State::lists=$apt/lists" -o "Dir::State::status=$apt/status" -o "Dir::Cache=$apt/cache"
  -o "Dir::Etc::sourcelist=$apt/sources.list" -o Dir::Etc::sourceparts=/dev/null
  -o "APT::Sandbox::User=$(id -un)" -o Debug::NoLocking=1 -o APT::Update::Error-Mode=any)

# The sysroot is made again when the list changes, or when this machine gets another version of one
# of its packages. So the packages of both architectures contain the same fixes.
wanted=$(echo "$VERSION_CODENAME $*" && { dpkg-query --show "$@" libc6 2>/dev/null || true; })
[ "$(cat "$sysroot/complete" 2>/dev/null)" != "$wanted" ] || exit 0

printf '\n== fetching the libraries for arm64\n'
rm -rf "$root" "$apt"
mkdir -p "$apt"/{lists,cache/archives}/partial "$root"/{DEBIAN,var/lib/dpkg/{info,updates}}
: >"$apt/status"
printf 'deb [arch=arm64 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/%s main\n' \
  "debian $VERSION_CODENAME" "debian $VERSION_CODENAME-updates" \
  "debian-security $VERSION_CODENAME-security" >"$apt/sources.list"
apt-get "${options[@]}" update
apt-get "${options[@]}" install -y --download-only --no-install-recommends "$@"

# /bin and /lib are links into /usr, as in an installed Debian.
for folder in bin lib sbin; do
  mkdir -p "$root/usr/$folder" && ln -s "usr/$folder" "$root/$folder"
done
# dpkg-query reads owners and versions from this database. dpkg-shlibdeps reads the dependencies for
# the libraries from DEBIAN, as if the sysroot were one package.
database=$root/var/lib/dpkg
echo 1 >"$database/info/format"
for package in "$apt"/cache/archives/*.deb; do
  rm -rf "$apt/control" && dpkg-deb --control "$package" "$apt/control"
  name=$(sed -n 's/^Package: //p' "$apt/control/control")
  ! grep -qx 'Multi-Arch: same' "$apt/control/control" || name+=:arm64
  dpkg-deb --fsys-tarfile "$package" |
    tar -C "$root" -xv --keep-directory-symlink --no-same-owner --quoting-style=literal |
    sed 's#^\./$#/.#; s#^\./#/#; s#/$##' >"$database/info/$name.list"
  { sed '1a Status: install ok installed' "$apt/control/control" && echo; } >>"$database/status"
  for kind in shlibs symbols; do
    [ ! -f "$apt/control/$kind" ] || cat "$apt/control/$kind" >>"$root/DEBIAN/$kind"
  done
done

# An absolute link would lead to the files of this machine.
find "$root" -type l -lname '/*' -print0 | while IFS= read -r -d '' link; do
  ln -sfnT "$(realpath -ms --relative-to="$(dirname "$link")" "$root$(readlink "$link")")" "$link"
done
# The emulator prefers a path in the sysroot, so an empty /tmp or /proc would hide the real one.
find "$root" -path "$database" -prune -o -type d -empty -print0 | xargs -0r rmdir

echo "$wanted" >"$root/complete"
rm -rf "$sysroot" && mv "$root" "$sysroot"
