#!/usr/bin/env bash
# Prints the folder with the headers and static libraries of Debian 13 for an architecture, after fetching them if necessary.
#
# usage: sysroot.sh amd64|arm64
set -euo pipefail
# Three of these only supply the copyright files of others: gcc-14-base, libcrypt1 and libexpat1.
exec "$(dirname "$0")/unpack.sh" trixie "$1" libc6 libc6-dev linux-libc-dev libgcc-14-dev libstdc++-14-dev gcc-14-base \
  libcurl4-openssl-dev libssl-dev libevent-dev liblmdb-dev libyaml-dev libcrypt-dev libcrypt1 libexpat1-dev libexpat1 zlib1g-dev \
  libzstd-dev libnghttp2-dev libnghttp3-dev libbrotli-dev
