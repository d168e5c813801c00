#!/usr/bin/env bash
# Prints the unit test targets. With a word, prints those that have it in their own name, or in the name of a file, a suite or a test.
set -euo pipefail
cd "$(dirname "$0")/../Unit"
word=${1:-.}
# In reverse order, a folder comes before the one that contains it.
folders=$(sed -n 's/^  tests("\([^"]*\)".*/\1/p' ../../Package.swift | LC_ALL=C sort -r)
files=$(
  find . -name '*.swift' | grep -iE -- "$word" || true
  grep -rliE --include='*.swift' -- "(\`[^\`]*($word)[^\`]*\`\(|@Suite.*($word))" . || true
)
for folder in $folders; do
  target=${folder##*/}Tests
  if grep -q "^./$folder/" <<< "$files" || grep -qiE -- "$word" <<< "$target"; then echo "$target"; fi
  files=$(grep -v "^./$folder/" <<< "$files" || true)
done
