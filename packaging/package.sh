#!/usr/bin/env bash
# Makes the Debian package, the self-contained archive, the OCI image and the Helm chart.
#
# PROGRAMS is the folder of the programs, by default bin/. DIST is where the results go, by default dist/.
# ARM64_PROGRAMS is the folder that static/arm64.sh has made, for a second archive and a multi-architecture image.
set -euo pipefail
shopt -s inherit_errexit
# An ordinary user's PATH lacks ldconfig.
PATH=$PATH:/usr/sbin:/sbin
cd "$(dirname "$0")/.."
export PROGRAMS=${PROGRAMS:-bin}
dist=${DIST:-dist}
version=$("$PROGRAMS/etcd" --version | sed -n 's/^etcd-swift Version: //p')
etcd_version=$("$PROGRAMS/etcd" --version | sed -n 's/^etcd Version: //p')
# Debian's number for another package of the same release.
revision=1
architecture=$(dpkg --print-architecture)
name=etcd-swift-$version-linux
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$dist"

# The pages and the examples that they name, with the folders as they are: the links stay right.
documents() {
  mkdir -p "$1/share/doc/etcd-swift"
  cp -r README.md CHANGELOG.md ARCHITECTURE.md HACKING.md docs configs packaging/copyright "$1/share/doc/etcd-swift"
}

# usage: credit FOLDER FILE...     Gathers the licences of these files of Debian's packages, as packaging/copyright describes them.
credit() {
  local licenses=$1/licenses file owner text
  shift
  mkdir -p "$licenses/common-licenses"
  for file; do
    if owner=$(packaging/owner.sh "$file"); then
      cp "/usr/share/doc/$owner/copyright" "$licenses/$owner"
      dpkg-query -W -f '${Package}: ${source:Package} ${source:Version}\n' "$owner" >> "$licenses/SOURCES"
    else
      echo "$(basename "$file"): not of a Debian package, and its licence is missing here" | tee -a "$licenses/SOURCES" >&2
    fi
  done
  sort -u -o "$licenses/SOURCES" "$licenses/SOURCES"
  for text in /usr/share/common-licenses/*; do
    if grep -rqF "$text" "$licenses/../copyright" "$licenses"; then cp "$text" "$licenses/common-licenses"; fi
  done
}

deb() {
  local root=$work/deb libraries file
  packaging/install.sh "$root" /usr /lib/systemd/system
  # These settings become part of the units, because a drop-in would also apply to the administrator's own unit.
  for file in etcd:etcd etcd-proxy:proxy etcd-grpc-proxy:proxy; do
    cat "packaging/debian/${file#*:}.service.d.conf" >> "$root/lib/systemd/system/${file%:*}.service"
  done
  install -D -m 0755 -t "$root/usr/share/etcd-swift" packaging/debian/{check-service,runs-other-etcd,service-process}
  install -D -m 0644 packaging/debian/lintian-overrides "$root/usr/share/lintian/overrides/etcd-swift"
  install -D -m 0644 -t "$root/usr/share/etcd-swift/default" packaging/default/*
  documents "$root/usr"
  python3 packaging/changelog.py "$version" $revision | gzip -9n > "$root/usr/share/doc/etcd-swift/changelog.Debian.gz"
  gzip -9n < CHANGELOG.md > "$root/usr/share/doc/etcd-swift/changelog.gz"
  mkdir -p "$root/DEBIAN" "$work/debian"
  # dpkg-shlibdeps reads the package's name from a source package's control file.
  printf 'Source: etcd-swift\n\nPackage: etcd-swift\nArchitecture: any\n' > "$work/debian/control"
  libraries=$(cd "$work" && dpkg-shlibdeps -O deb/usr/bin/* | sed 's/^shlibs:Depends=//')
  sed -e "s/@VERSION@/$version-$revision/; s/@ETCD_VERSION@/$etcd_version/g; s/@ARCHITECTURE@/$architecture/; s/@LIBRARIES@/$libraries/" \
    -e "s/@SIZE@/$(du -sk "$root" | cut -f1)/" packaging/debian/control > "$root/DEBIAN/control"
  (cd "$root" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum) > "$root/DEBIAN/md5sums"
  for file in preinst postinst prerm postrm; do install -m 0755 packaging/debian/$file "$root/DEBIAN/$file"; done
  dpkg-deb --root-owner-group --build "$root" "$dist/etcd-swift_$version-${revision}_$architecture.deb"
}

# usage: has_objects BUILD_FOLDER     Static programs are linked from the object files of the build that has made the programs.
has_objects() {
  local program
  command -v swiftc > /dev/null || return 1
  for program in etcd etcdctl etcdutl; do
    [ -f "$1/$program" ] && strip -o "$work/stripped" "$1/$program" && cmp -s "$work/stripped" "$PROGRAMS/$program" || return 1
  done
}

# For programs that were built elsewhere: their libraries, and libcurl, with all that they need, except glibc's.
add_shared_libraries() {
  local root=$1 own=lib/etcd-swift curl needed libraries file
  echo "$PROGRAMS is not this tree's release build, or Swift is missing. The archive gets shared libraries, and needs this machine's glibc." >&2
  curl=$(ldconfig -p | awk '$1 == "libcurl.so.4" && !found++ { print $NF }')
  [ -n "$curl" ] || { echo "ldconfig does not find libcurl.so.4" >&2; exit 1; }
  needed=$(ldd "$root"/bin/* "$curl")
  if grep 'not found' <<< "$needed" >&2; then exit 1; fi
  libraries=$({ sed -n 's/.* => \(\/[^ ]*\) .*/\1/p' <<< "$needed"; echo "$curl"; } | sort -u |
    grep -vE '/(libc|libm|libdl|libpthread|librt|libresolv|ld-linux[^/]*|libnsl)\.so')
  # A folder of their own: other programs do not find them when the archive is unpacked into /usr/local.
  for file in $libraries; do install -D -m 0644 "$file" "$root/$own/${file##*/}"; done
  credit "$root/share/doc/etcd-swift" $libraries /lib/*-linux-gnu/libc.so.6
  # The programs and libraries find each other wherever the archive is unpacked.
  for file in "$root"/bin/*; do patchelf --force-rpath --set-rpath "\$ORIGIN/../$own" "$file"; done
  for file in "$root/$own"/*; do patchelf --force-rpath --set-rpath '$ORIGIN' "$file"; done
}

# usage: archive ARCHITECTURE [FOLDER_OF_STATIC_PROGRAMS]
archive() {
  local root=$work/$name-$1 static=${2:-} service
  packaging/install.sh "$work/archive" /usr/local
  mv "$work/archive/usr/local" "$root"
  documents "$root"
  install -D -m 0644 packaging/archive/sysusers.conf "$root/lib/sysusers.d/etcd-swift.conf"
  install -m 0644 packaging/archive/etcd-user.service "$root/lib/systemd/system"
  install -D -m 0755 packaging/archive/generator "$root/lib/systemd/system-generators/etcd-swift"
  install -D -m 0644 -t "$root/share/etcd-swift" packaging/archive/user.conf
  for service in "$root"/lib/systemd/system/{etcd,etcd-proxy,etcd-grpc-proxy}.service; do
    cat packaging/archive/user.conf >> "$service"
  done
  # This one names its user itself.
  sed '/^\[Service\]/,$d' packaging/archive/user.conf >> "$root/lib/systemd/system/etcd-register@.service"
  if [ -n "$static" ]; then
    install -m 0755 "$static"/{etcd,etcdctl,etcdutl} "$root/bin"
    cp -r "$static"/{licenses,sbom.cdx.json} "$root/share/doc/etcd-swift"
    credit "$root/share/doc/etcd-swift"
    cp "$static/sbom.cdx.json" "$dist/$name-$1.cdx.json"
    artifacts+=("$name-$1.cdx.json")
  else
    add_shared_libraries "$root"
  fi
  tar --sort=name --owner=0 --group=0 --numeric-owner -C "$work" -czf "$dist/$name-$1.tar.gz" "$name-$1"
  artifacts+=("$name-$1.tar.gz")
}

# The programs of the archives, with the CA certificates.
image() {
  local root
  for root in "$work/$name"-*; do credit "$root/share/doc/etcd-swift" /usr/sbin/update-ca-certificates; done
  python3 packaging/image.py "$dist/etcd-swift-$version-image" "$etcd_version" "$work/$name"-*
}

# The image's index has the digests of its other files. The checksums are written last, so they also mark a complete result.
artifacts=("etcd-$version.tgz" "etcd-swift_$version-${revision}_$architecture.deb" "etcd-swift-$version-image/index.json")
rm -f "$dist/SHA256SUMS"
python3 packaging/chart.py "$version" "$dist/etcd-$version.tgz"
deb
build=.build-optimized/programs
has_objects $build || build=.build/release
if has_objects $build; then
  packaging/static/native.sh $build "$work/static"
  archive "$architecture" "$work/static"
else
  archive "$architecture"
fi
if [ -n "${ARM64_PROGRAMS:-}" ]; then archive arm64 "$ARM64_PROGRAMS"; fi
image
(cd "$dist" && sha256sum "${artifacts[@]}" > SHA256SUMS)
ls -l "$dist"
