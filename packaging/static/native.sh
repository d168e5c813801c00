#!/usr/bin/env bash
# Links a release build of this machine into static programs.
#
# usage: native.sh BUILD_FOLDER [OUTPUT_FOLDER]
set -euo pipefail
cd "$(dirname "$0")/../.."
architecture=$(dpkg --print-architecture)
target=$(swiftc -print-target-info -static-stdlib)
exec packaging/static/link.sh "$architecture" "$1" "$(sed -n 's/.*"runtimeResourcePath": "\(.*\)".*/\1/p' <<< "$target")/linux" \
  "$(sed -n 's/.*Swift version \([0-9.]*\).*/\1/p' <<< "$target")" "${2:-.build-static/$architecture}"
