#!/usr/bin/env bash
# Links the object files of a release build into static programs. Beside them, it writes the list of their libraries, and the licenses.
#
# usage: link.sh amd64|arm64 BUILD_FOLDER SWIFT_STATIC_FOLDER SWIFT_VERSION OUTPUT_FOLDER
set -euo pipefail
cd "$(dirname "$0")/../.."
architecture=$1 build=$2 swift=$3 swift_version=$4 output=$5
machine=${architecture/amd64/x86_64}
machine=${machine/arm64/aarch64}
sysroot=$(packaging/static/sysroot.sh "$architecture")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/output"

clang=(clang --target="$machine-linux-gnu" --sysroot="$sysroot" -O2 -fPIE -Wall -Werror)
for file in startup own_name; do "${clang[@]}" -c "packaging/static/$file.c" -o "$work/$file.o"; done
"${clang[@]}" -c -DCCURL_IS_LINKED -I Sources/Common/Core/System/CLibcurl/include Sources/Common/Core/System/CLibcurl/ccurl.c -o "$work/ccurl.o"

# See startup.c.
readelf --wide --symbols "$sysroot/usr/lib/$machine-linux-gnu/libcurl.a" |
  awk '$7 == "UND" && $8 ~ /^(ldap|ber|libssh2|RTMP|gss|GSS|psl|idn2)_/ {
    print $8 " = " ($8 ~ /^(libssh2_init|idn2_check_version)$/ ? "omitted_probe" : "omitted_function") ";" }' | sort -u > "$work/omitted.ld"

for program in etcd etcdctl etcdutl; do
  grep -v '/ccurl\.c\.o' "$build/$program.product/Objects.LinkFileList" > "$work/objects"
  # Package.swift explains the multiple definitions. Swift finds its metadata through the start and stop symbols of sections.
  "${clang[@]}" -fuse-ld=lld -static-pie -s -o "$work/output/$program" "$swift/$machine/swiftrt.o" "@$work/objects" \
    "$work"/{startup.o,own_name.o,ccurl.o,omitted.ld} "-Wl,--defsym=main=${program}_main,--allow-multiple-definition,--why-extract=$work/$program.used" \
    -Wl,--no-dependent-libraries,-z,keep-text-section-prefix \
    -Wl,--gc-sections,-z,nostart-stop-gc,-z,now,-z,pack-relative-relocs,--build-id,--wrap=swift_copyAuxiliaryExecutablePath,--wrap=getaddrinfo -L "$swift" \
    -l{swiftCore,swift_Concurrency,swift_StringProcessing,swift_RegexParser,swiftSynchronization,swiftGlibc,dispatch,BlocksRuntime} \
    -l{curl,nghttp2,nghttp3,brotlidec,brotlicommon,ssl,crypto,zstd,z,lmdb,event_core,yaml,crypt,expat,resolv,stdc++,m}
done
python3 packaging/static/components.py "$sysroot" "$swift_version" "$work/output" "$work"/*.used
rm -rf "$output"
mkdir -p "$(dirname "$output")"
mv "$work/output" "$output"
