#!/usr/bin/env bash
# Copies the programs with their manual pages, shell completion and services.
#
# usage: install.sh ROOT PREFIX [UNITS]      ROOT is an empty word for this machine
#
# PROGRAMS is the folder that they come from, by default bin/.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$1 prefix=$2 units=${3:-$2/lib/systemd/system}
from=${PROGRAMS:-bin}
share=$root$prefix/share
# Where zsh looks: distributions have a folder of their own.
[ "$prefix" = /usr ] && zsh=vendor-completions || zsh=site-functions

mkdir -p "$share"/{man/man1,bash-completion/completions,zsh/$zsh,fish/vendor_completions.d}
for program in etcd etcdctl etcdutl; do
  install -D -s -m 0755 "$from/$program" "$root$prefix/bin/$program"
  "$from/$program" __manual | gzip -9n > "$share/man/man1/$program.1.gz"
done
for program in etcdctl etcdutl; do
  "$from/$program" completion bash > "$share/bash-completion/completions/$program"
  "$from/$program" completion zsh > "$share/zsh/$zsh/_$program"
  "$from/$program" completion fish > "$share/fish/vendor_completions.d/$program.fish"
done
for unit in systemd/*.service; do
  install -D -m 0644 "$unit" "$root$units/${unit##*/}"
  sed -i "/^Exec/s|=/usr/bin/|=$prefix/bin/|" "$root$units/${unit##*/}"
done
