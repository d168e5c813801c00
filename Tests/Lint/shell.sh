#!/usr/bin/env bash
# Runs shellcheck on every shell file: one whose name ends in .sh or .bash, or whose first line names a shell.
set -euo pipefail
cd "$(dirname "$0")/../.."

# These are older than the check and stay as they are: add no file here.
older=(
  .ci/run
  Tests/Fuzz/run.sh
  Tests/Simulate/{mutants,run}.sh
  packaging/{install,package}.sh
  packaging/debian/{postinst,postrm,prerm}
)

# Not `git ls-files`: the tree may come from an archive.
shell_files() {
  find . \( -name '.build*' -o -path ./.git -o -path ./.originals -o -path ./bin -o -path ./dist -o -name '*.etcd' -o -name corpus \) -prune \
    -o -type f -exec awk 'FILENAME ~ /\.(ba)?sh$/ || /^#!.*[\/ ](ba|da)?sh( |$)/ { print FILENAME } { nextfile }' {} +
}

shell_files | grep -vxFf <(printf './%s\n' "${older[@]}") | xargs -d '\n' shellcheck
