#!/usr/bin/env bash
# Prints the unit test targets that have a word in their own name, or in the name of a file, a suite or a test.
set -euo pipefail
cd "$(dirname "$0")/.."
word=${1:?usage: targets.sh WORD}
{
  find ./*Tests -name '*.swift' | grep -iE -- "$word" || true
  grep -rliE --include='*.swift' -- "(\`[^\`]*($word)[^\`]*\`\(|@Suite.*($word))" ./*Tests || true
} | cut -d / -f 2 | sort -u
