#!/usr/bin/env bash
# Prints the Debian package that installed FILE, and fails if there is none.
#
# usage: owner.sh FILE
#
# dpkg may list a file under another path than its real one, such as /lib for /usr/lib, so the search is by name. Packages for other
# architectures and cross compilers have files with the same names, so each result is then compared with the file itself.
set -euo pipefail
file=$(realpath "$1")

while IFS= read -r line; do
  if [[ $line != *diversion\ * && ${line#*: } -ef $file ]]; then
    echo "${line%%[:,]*}"
    exit
  fi
done < <(LC_ALL=C dpkg-query -S "*/$(basename "$file")" 2> /dev/null)
exit 1
