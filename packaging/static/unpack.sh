#!/usr/bin/env bash
# Unpacks Debian packages, without their dependencies, into the user's cache, and prints the folder. It needs no root and installs nothing.
#
# usage: unpack.sh RELEASE ARCHITECTURE PACKAGE...
#
# In that folder, packages/NAME has the control file of each package, and packages/NAME.list its files. The packages are fetched again in each
# month, or with REFRESH=1, so that they have Debian's security updates.
set -euo pipefail
shopt -s inherit_errexit
release=$1 architecture=$2
shift 2
root=${XDG_CACHE_HOME:-$HOME/.cache}/etcd-swift/sysroots/$release-$architecture-$(sha256sum <<< "$*" | cut -c1-8)
mkdir -p "$(dirname "$root")"
exec 9> "$root.lock"
flock 9

# The address from which this machine gets its own release, with this suffix.
mirror() {
  # shellcheck disable=SC2016  # apt expands these.
  apt-get indextargets --no-release-info --format '$(RELEASE) $(COMPONENT) $(REPO_URI)' 'Created-By: Packages' |
    awk -v own="$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)$1" '$1 == own && $2 == "main" && !found++ { print $3 }'
}

fetch() {
  local suffix address file name
  work=$(mktemp -d "$root.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  mkdir -p "$work"/{lists/partial,cache/archives/partial,parts,root/packages}
  cd "$work"
  for suffix in '' -security; do
    [ "$release$suffix" != sid-security ] || continue
    address=$(mirror "$suffix")
    [ -n "$address" ] || { echo "this machine's apt sources have no Debian$suffix mirror" >&2; exit 1; }
    echo "deb [arch=$architecture signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $address $release$suffix main" >> sources.list
  done
  local apt=(timeout -k 10 900 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o "Dir::Etc::sourceparts=$work/parts"
    -o "Dir::State::Lists=$work/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$work/cache" -o Acquire::Languages=none
    -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture" -o APT::Update::Error-Mode=any -o APT::Sandbox::User=root)
  if ! "${apt[@]}" update || ! "${apt[@]}" download "$@"; then
    echo "cannot download from Debian $release: $*" >&2
    exit 1
  fi
  for file in *.deb; do
    name=$(dpkg-deb --field "$file" Package)
    dpkg-deb --field "$file" > "root/packages/$name"
    dpkg-deb --vextract "$file" root > "root/packages/$name.list"
  done
  [ -e root/lib ] || ln -s usr/lib root/lib
  date +%Y-%m > root/fetched
  rm -rf "$root"
  mv root "$root"
}

if [ -n "${REFRESH:-}" ] || ! grep -qsx "$(date +%Y-%m)" "$root/fetched"; then
  echo "Unpacking packages of Debian $release for $architecture into $root" >&2
  fetch "$@" >&2
fi
echo "$root"
