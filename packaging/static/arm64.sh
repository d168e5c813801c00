#!/usr/bin/env bash
# Cross-compiles the static arm64 programs into .build-static/arm64, on an x86-64 machine. It needs no root and installs nothing.
#
# A Swift runtime works only with the compiler of its own version. Debian sid has both for each architecture, so its x86-64 compiler builds
# against its arm64 runtime. SwiftPM, clang and lld are this machine's own.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
static=packaging/static scratch=$PWD/.build-arm64 triple=aarch64-unknown-linux-gnu

compiler=$($static/unpack.sh sid amd64 swiftlang libswiftlang)
runtime=$($static/unpack.sh sid arm64 swiftlang libswiftlang)
libraries=$($static/unpack.sh sid amd64 libc6 libgcc-s1 libstdc++6 libedit2 libbsd0 libmd0 libncurses6 libtinfo6 libsqlite3-0 libuuid1 \
  libxml2-16 libzstd1 zlib1g)/usr/lib/x86_64-linux-gnu
sysroot=$($static/sysroot.sh arm64)
resources=$runtime/usr/libexec/swift/lib/swift_static

swift_version() { sed -n 's/^Version: \([^-]*\).*/\1/p' "$1/packages/swiftlang"; }
version=$(swift_version "$runtime")
if [ "$version" != "$(swift_version "$compiler")" ]; then
  echo "Debian sid has Swift $version for arm64, but $(swift_version "$compiler") for amd64. Retry later with REFRESH=1." >&2
  exit 1
fi

# The compiler needs a newer glibc than this machine may have, so it starts through sid's loader. Linking is left to link.sh.
tools=$scratch/tools-$version
mkdir -p "$tools"
for tool in swiftc swift-frontend; do
  cat > "$tools/$tool" << END
#!/bin/sh
case " \$* " in *" -emit-executable "*) exit ;; esac
export SWIFT_DRIVER_SWIFT_FRONTEND_EXEC="$tools/swift-frontend"
exec "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" "$compiler/usr/libexec/swift/bin/$tool" "\$@"
END
  chmod +x "$tools/$tool"
done

# Unlike a release of swift.org, Debian's compiler would verify its intermediate code, which is slow.
cat > "$scratch/destination.json" << END
{
  "version": 1,
  "target": "$triple",
  "sdk": "$sysroot",
  "toolchain-bin-dir": "$(dirname "$(realpath "$(command -v swift)")")",
  "extra-swiftc-flags": ["-sdk", "$sysroot", "-resource-dir", "$resources", "-static-stdlib", "-no-warnings-as-errors",
    "-Xfrontend", "-sil-verify-none"],
  "extra-cc-flags": ["-fPIC"],
  "extra-cpp-flags": []
}
END

SWIFT_EXEC_MANIFEST=$(command -v swiftc)
export SWIFT_EXEC_MANIFEST SWIFT_EXEC=$tools/swiftc DEFAULT_INLINING=1 WITHOUT_CLIENT=1 ONLY_TARGETS='etcd etcdctl etcdutl'
export PKG_CONFIG_SYSROOT_DIR=$sysroot PKG_CONFIG_PATH=$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig
swift build -c release -debug-info-format none --destination "$scratch/destination.json" --scratch-path "$scratch"
$static/link.sh arm64 "$scratch/$triple/release" "$resources/linux" "$version" .build-static/arm64
