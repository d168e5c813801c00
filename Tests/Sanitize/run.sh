#!/usr/bin/env bash
# Builds `etcd` with a sanitizer, and runs the conformance and chaos tests on it. Any report from any process fails the run.
#
#   run.sh address|thread [--build | --chaos | ARGUMENT OF run.py ...]
set -euo pipefail
cd "$(dirname "$0")/../.."
kind=${1:?usage: run.sh address|thread [--build | --chaos | ARGUMENT OF run.py ...]}
shift
out=$PWD/.build-$kind
reports=$out/reports
toolchain=$(dirname "$(realpath "$(command -v swift)")")

mkdir -p "$out"
"$toolchain/clang" -c -fPIC Tests/Sanitize/options.c -o "$out/options.o" -DREPORTS="\"$reports\"" \
  -DSYMBOLIZER="\"$toolchain/llvm-symbolizer\"" -DSUPPRESSIONS="\"$PWD/Tests/Sanitize/suppressions.txt\""
wrappers=()
if [ "$kind" = thread ]; then
  "$toolchain/clang" -c -fPIC Tests/Sanitize/mutex.c -o "$out/mutex.o"
  wrappers=(-Xlinker "$out/mutex.o")
  for symbol in $(nm "$out/mutex.o" | sed -n 's/.* __wrap_//p'); do wrappers+=(-Xlinker "--wrap=$symbol"); done
  swiftc -O -sanitize=thread "${wrappers[@]}" Tests/Sanitize/SelfTest.swift -o "$out/self-test"
  "$out/self-test"
  [[ $("$out/self-test" racy 2>&1) = *"data race"* ]] || { echo "FAILED: ThreadSanitizer missed a deliberate race"; exit 1; }
fi
# Linking the Swift runtime statically would hide the sanitizer's allocator from the C libraries.
DEFAULT_INLINING=1 WITHOUT_CLIENT=1 ONLY_TARGETS=etcd swift build -c release --scratch-path "$out" --sanitize "$kind" \
  -Xswiftc -DDEBUG -Xswiftc -enforce-exclusivity=checked -debug-info-format none -Xlinker "$out/options.o" "${wrappers[@]}"
[ "${1:-}" != --build ] || exit 0

rm -rf "$reports"
# Some tests run a member as another user.
mkdir -m 1777 "$reports"
export SWIFT_ETCD=$out/release/etcd
status=0
[ "${1:-}" = --chaos ] || /usr/bin/python3 Tests/Conformance/run.py --sanitized "$@" || status=1
[ "${1:---chaos}" != --chaos ] || /usr/bin/python3 Tests/Conformance/chaos/chaos.py --minutes "${CHAOS_MINUTES:-10}" || status=1

count=$(find "$reports" -type f | wc -l)
echo "$kind sanitizer: $count processes left a report in $reports"
if [ "$count" -gt 0 ]; then
  grep -rh '^SUMMARY' "$reports" | swift demangle --simplified | sort | uniq -c | sort -rn
  status=1
fi
exit $status
