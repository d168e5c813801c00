#!/bin/sh
# Makes a certificate authority and certificates for servers, peers, clients and proxies in the working directory. An authority that
# is there stays.
# usage: sh certificates.sh HOST...
set -eu
requests=$(dirname "$0")
: "${1:?usage: sh certificates.sh HOST...}"
hosts=$(IFS=,; echo "$*")

sign() {
  kind=$1 profile=$2
  shift 2
  cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config="$requests/ca-config.json" -profile="$profile" "$@" "$requests/$kind.json" |
    cfssljson -bare "$kind"
}

[ -e ca-key.pem ] || cfssl gencert -initca "$requests/ca-csr.json" | cfssljson -bare ca
# Clients of a gateway on their own machine see a member's certificate at localhost.
sign server server -hostname="$hosts,127.0.0.1,localhost"
sign peer peer -hostname="$hosts"
sign client client
# A proxy is a server and a client. It has no common name, which members would take for the user of all its clients.
sign proxy peer -hostname="$hosts,127.0.0.1,localhost"
