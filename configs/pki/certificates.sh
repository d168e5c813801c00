#!/bin/sh
# Makes a certificate authority and certificates for servers, peers and clients in the working directory.
# usage: sh certificates.sh HOST...
set -eu
requests=$(dirname "$0")
: "${1:?usage: sh certificates.sh HOST...}"
hosts=$(IFS=,; echo "$*")

sign() {
  kind=$1
  shift
  cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config="$requests/ca-config.json" -profile="$kind" "$@" "$requests/$kind.json" |
    cfssljson -bare "$kind"
}

cfssl gencert -initca "$requests/ca-csr.json" | cfssljson -bare ca
sign server -hostname="$hosts"
sign peer -hostname="$hosts"
sign client
