#!/usr/bin/env bash
# Builds the simulator (optimised, or hours take hours) and runs it with the arguments given; see Simulate.swift.
# `run.sh --build` only builds it and prints where it is. `run.sh --built …` only runs it.
# SIMULATOR=simulate-join selects the simulator of Tests/SimulateJoin.
set -euo pipefail
cd "$(dirname "$0")/../.."
export WITHOUT_CLIENT=1
program=${SIMULATOR:-simulate}
# The flags of the programs, so that what they share is built once.
flags=(-c release --explicit-target-dependency-import-check error -Xswiftc -warnings-as-errors --static-swift-stdlib -debug-info-format none
  --product "$program")
if [ "${1:-}" = --built ]; then shift; else swift build "${flags[@]}"; fi
simulate="$(swift build "${flags[@]}" --show-bin-path)/$program"
if [ "${1:-}" = --build ]; then
  echo "$simulate"
  exit
fi
commit=$(git rev-parse --short HEAD 2>/dev/null || echo unknown)
git diff --quiet HEAD -- Sources Tests/Simulate 2>/dev/null || commit="$commit and changes"
exec "$simulate" --commit "$commit" "$@"
