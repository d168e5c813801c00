#!/usr/bin/env bash
# Links the release build of this machine into static programs.
#
# usage: native.sh [OUTPUT_FOLDER]
set -euo pipefail
cd "$(dirname "$0")/../.."
architecture=$(dpkg --print-architecture)
target=$(swiftc -print-target-info -static-stdlib)
exec packaging/static/link.sh "$architecture" .build/release "$(sed -n 's/.*"runtimeResourcePath": "\(.*\)".*/\1/p' <<< "$target")/linux" \
  "$(sed -n 's/.*Swift version \([0-9.]*\).*/\1/p' <<< "$target")" "${1:-.build-static/$architecture}"
