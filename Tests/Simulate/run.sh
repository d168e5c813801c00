#!/usr/bin/env bash
# Builds the simulator (optimised, or hours take hours) and runs it with the arguments given; see Simulate.swift.
# `run.sh --build` only builds it and prints where it is. `run.sh --built …` only runs it.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ "${1:-}" = --built ]; then shift; else make --assume-old=libraries simulators; fi
simulate=$PWD/.build/release/simulate
if [ "${1:-}" = --build ]; then
  echo "$simulate"
  exit
fi
commit=$(git rev-parse --short HEAD 2>/dev/null || echo unknown)
git diff --quiet HEAD -- Sources Tests/Simulate 2>/dev/null || commit="$commit and changes"
exec "$simulate" --commit "$commit" "$@"
