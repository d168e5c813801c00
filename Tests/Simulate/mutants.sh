#!/usr/bin/env bash
# Shows that the simulator finds bugs. A copy of the source gets all of Mutations/*.patch, each behind a switch, and is built once. It then
# runs with one mutant at a time until that is found: on ordinary seeds, and in the scenes, which are made for rare bugs. Mutants
# named mirror-* and proxy-* run with outages and then with three proxies, accident-* with accidents, restore-* with restores, discovery-* with
# faults of DNS, join-* with automatic membership, and peer-port-* and secret-* with secrets.
# Without a mutant, nothing may be found.
#
#   mutants.sh [name…]    SEEDS=1-600 SCENES=1-200 JOIN_SEEDS=1-200 SECRET_SEEDS=1-100 OUTAGE_SEEDS=1-100 MINUTES=1 SCRATCH=…
#   mutants.sh none       only the run without a mutant
set -euo pipefail
cd "$(dirname "$0")/../.."
seeds=${SEEDS:-1-600}
scenes=${SCENES:-1-200}
minutes=${MINUTES:-1}
scratch=$(realpath -m "${SCRATCH:-.build-mutants}")
mutations=Tests/Simulate/Mutations

# Puts the source with all mistakes into $scratch/source. Files that are the same there keep their times, so that a second build
# compiles only what changed.
prepare() {
  local fresh=$scratch/fresh source=$scratch/source file
  rm -rf "$fresh"
  mkdir -p "$fresh" "$source"
  tar -c --exclude=Tests/ClientLibrary Makefile Package.swift Sources Tests | tar -x -C "$fresh"
  cp "$mutations/Mutant.swift.txt" "$fresh/Sources/Common/Core/Runtime/Mutant.swift"
  for file in "$mutations"/*.patch; do
    patch -d "$fresh" -p1 -s --no-backup-if-mismatch < "$file" || { echo "$file does not apply"; exit 1; }
  done
  # The switch is in Runtime, which Base exports, and which not every file imports.
  grep -rl 'isMutant("' "$fresh/Sources" | while read -r file; do
    grep -qx 'import EtcdBase' "$file" || sed -i '1i import EtcdBase' "$file"
  done
  (cd "$source" && find . -path ./.build -prune -o -type f -print) | while read -r file; do
    [ -e "$fresh/$file" ] || rm "$source/$file"
  done
  (cd "$fresh" && find . -type f) | while read -r file; do
    cmp -s "$fresh/$file" "$source/$file" || (cd "$fresh" && cp --parents "$file" "$source")
  done
}

prepare
simulate=$("$scratch/source/Tests/Simulate/run.sh" --build | tee "$scratch/build.log" | tail -1) ||
  { tail -40 "$scratch/build.log" >&2; exit 1; }

# What it prints goes to the file; fails where something was found.
play_accidents() { "$simulate" --accidents --proxies 1 --seeds "$seeds" --minutes 2 > "$1" 2>&1; }
play_restores() { "$simulate" --restores --seeds "$seeds" > "$1" 2>&1; }
play_discovery() { "$simulate" --discovery --seeds "$seeds" > "$1" 2>&1; }
play_join() { "$simulate" --joins --seeds "${JOIN_SEEDS:-1-200}" > "$1" 2>&1; }
play_secrets() { "$simulate" --secrets --seeds "${SECRET_SEEDS:-1-100}" > "$1" 2>&1; }
play_proxies() { "$simulate" --outages --seeds "${OUTAGE_SEEDS:-1-100}" > "$1" 2>&1 && play "$1" --proxies 3; }
play() {
  local first=${seeds%-*} last=${seeds#*-} middle
  middle=$((first + (last - first) / 10))
  "$simulate" "${@:2}" --seeds "$first-$middle" --minutes "$minutes" > "$1" 2>&1 &&
    "$simulate" --scenes --seeds "$scenes" --minutes "$minutes" > "$1" 2>&1 &&
    "$simulate" "${@:2}" --seeds "$middle-$last" --minutes "$minutes" > "$1" 2>&1
}

names=("$@")
if [ ${#names[@]} = 0 ] || [ "$*" = none ]; then
  for patch in "$mutations"/*.patch; do names+=("$(basename "$patch" .patch)"); done
  if ! { play "$scratch/none.log" && play_proxies "$scratch/none.log" && play_accidents "$scratch/none.log" &&
    play_restores "$scratch/none.log" && play_discovery "$scratch/none.log" && play_join "$scratch/none.log" &&
    play_secrets "$scratch/none.log"; }; then
    echo "found without any mistake:"; tail -3 "$scratch/none.log"; exit 1
  fi
  echo "without a mistake: nothing found in scenes $scenes and seeds $seeds"
  [ "$*" != none ] || exit 0
fi
missed=0
for name in "${names[@]}"; do
  how=play
  [[ $name = mirror-* || $name = proxy-* ]] && how=play_proxies
  [[ $name = accident-* ]] && how=play_accidents
  [[ $name = restore-* ]] && how=play_restores
  [[ $name = discovery-* ]] && how=play_discovery
  [[ $name = join-* ]] && how=play_join
  [[ $name = peer-port-* || $name = secret-* ]] && how=play_secrets
  if MUTANT=$name $how "$scratch/$name.log" || ! grep -q '^FINDING' "$scratch/$name.log"; then
    echo "MISSED  $name"; missed=$((missed + 1))
  else
    how=$(sed -n 's/^FINDING: seed \([0-9]*\);.*--scenes.*/scene of seed \1/p; s/^FINDING: seed \([0-9]*\);.*/seed \1/p' "$scratch/$name.log" | head -1)
    echo "found   $name at ${how:-?}: $(head -1 "$scratch/$name.log" | cut -c1-140)"
  fi
done
echo "$((${#names[@]} - missed)) of ${#names[@]} mistakes found"
[ "$missed" = 0 ]
