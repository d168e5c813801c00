#!/bin/sh
# Creates NAME.pem and NAME-key.pem with the common name NAME, signed by the CA that certificates.sh created in the working directory.
#
# Without hosts, the certificate is for the user NAME. With hosts, it is for a proxy that the members list in --identity-proxies.
#
# usage: sh named-certificate.sh NAME [HOST...]
set -eu
requests=$(dirname "$0")
name=${1:?usage: sh named-certificate.sh NAME [HOST...]}
shift

fail() {
  echo "$1" >&2
  exit 1
}

case $name in -* | *[!A-Za-z0-9._-]*) fail "NAME may contain only letters, digits, dots, underscores and inner hyphens" ;; esac
[ -e ca-key.pem ] || fail "ca-key.pem is missing: run certificates.sh in this directory first"
# A name such as "ca" would otherwise overwrite a key that cannot be replaced.
for file in "$name.pem" "$name-key.pem"; do
  [ ! -e "$file" ] || fail "$file already exists"
done

if [ $# -eq 0 ]; then set -- -profile=client; else set -- -profile=peer -hostname="$(IFS=,; echo "$*"),127.0.0.1,localhost"; fi
sed "s/\"CN\": \"client\"/\"CN\": \"$name\"/" "$requests/client.json" |
  cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config="$requests/ca-config.json" "$@" - | cfssljson -bare "$name"
