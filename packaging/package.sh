#!/usr/bin/env bash
# Makes the Debian package, the self-contained archive, the OCI image and the Helm chart.
#
# PROGRAMS is the folder of the programs, by default bin/. DIST is where the results go, by default dist/.
set -euo pipefail
cd "$(dirname "$0")/.."
export PROGRAMS=${PROGRAMS:-bin}
dist=${DIST:-dist}
version=$("$PROGRAMS/etcd" --version | sed -n 's/^etcd-swift Version: //p')
etcd_version=$("$PROGRAMS/etcd" --version | sed -n 's/^etcd Version: //p')
# Debian's number for another package of the same release.
revision=1
architecture=$(dpkg --print-architecture)
name=etcd-swift-$version-linux-$architecture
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
  install -D -m 0644 packaging/debian/etcd.service.d.conf "$root/lib/systemd/system/etcd.service.d/package.conf"
  for file in etcd-proxy etcd-grpc-proxy; do
    install -D -m 0644 packaging/debian/proxy.service.d.conf "$root/lib/systemd/system/$file.service.d/package.conf"
  done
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
  for file in postinst prerm postrm; do install -m 0755 packaging/debian/$file "$root/DEBIAN/$file"; done
  dpkg-deb --root-owner-group --build "$root" "$dist/etcd-swift_$version-${revision}_$architecture.deb"
}

# The libraries of the programs, and libcurl, which is loaded when discovery needs it, with all that they need, except glibc's.
libraries() {
  local curl
  curl=$(ldconfig -p | sed -n 's/.*libcurl\.so\.4 .*=> //p' | head -1)
  { ldd "$work/$name"/bin/* "$curl" | sed -n 's/.* => \(\/[^ ]*\) .*/\1/p'; echo "$curl"; } | sort -u |
    grep -vE '/(libc|libm|libdl|libpthread|librt|libresolv|ld-linux[^/]*|libnsl)\.so'
}

archive() {
  local root=$work/$name own=lib/etcd-swift library program service
  packaging/install.sh "$work/archive" /usr/local
  mv "$work/archive/usr/local" "$root"
  documents "$root"
  install -D -m 0644 packaging/archive/sysusers.conf "$root/lib/sysusers.d/etcd-swift.conf"
  install -m 0644 packaging/archive/etcd-user.service "$root/lib/systemd/system"
  for service in etcd etcd-proxy etcd-grpc-proxy; do
    install -D -m 0644 packaging/archive/user.conf "$root/lib/systemd/system/$service.service.d/archive.conf"
  done
  # A folder of their own: other programs do not find them when the archive is unpacked into /usr/local.
  mkdir -p "$root/$own"
  for library in $(libraries); do install -m 0644 "$(realpath "$library")" "$root/$own/$(basename "$library")"; done
  credit "$root/share/doc/etcd-swift" $(libraries)
  # The programs and libraries find each other wherever the archive is unpacked.
  for program in "$root"/bin/*; do patchelf --force-rpath --set-rpath "\$ORIGIN/../$own" "$program"; done
  for library in "$root/$own"/*; do patchelf --force-rpath --set-rpath '$ORIGIN' "$library"; done
  tar --sort=name --owner=0 --group=0 --numeric-owner -C "$work" -czf "$dist/$name.tar.gz" "$name"
}

# The archive's programs and libraries, with the C library and the authorities' certificates.
image() {
  mkdir "$work/credits"
  cp -r "$work/$name"/share/doc/etcd-swift/{copyright,licenses} "$work/credits"
  credit "$work/credits" /lib/*-linux-gnu/libc.so.6 /usr/sbin/update-ca-certificates
  python3 packaging/image.py "$dist/$name.tar.gz" "$dist/etcd-swift-$version-image" "$etcd_version" "$work/credits"
}

python3 packaging/chart.py "$version" "$dist/etcd-$version.tgz"
deb
archive
image
ls -l "$dist"
