#!/bin/sh
# Creates a certificate authority (CA) and certificates for servers, peers, clients and proxies in the working directory. An existing
# CA is kept.
#
# With --peer-ca, a second CA signs the peer certificate, so that no client certificate is accepted on the peer port. Once that CA
# exists, later runs use it without the option.
#
# usage: sh certificates.sh [--peer-ca] HOST...
set -eu
requests=$(dirname "$0")
peer_ca=ca
if [ -e peer-ca-key.pem ]; then peer_ca=peer-ca; fi
if [ "${1:-}" = --peer-ca ]; then
  peer_ca=peer-ca
  shift
fi
: "${1:?usage: sh certificates.sh [--peer-ca] HOST...}"
hosts=$(IFS=,; echo "$*")

sign() {
  ca=$1 kind=$2 profile=$3
  shift 3
  [ -e "$ca-key.pem" ] || cfssl gencert -initca "$requests/$ca-csr.json" | cfssljson -bare "$ca"
  cfssl gencert -ca="$ca.pem" -ca-key="$ca-key.pem" -config="$requests/ca-config.json" -profile="$profile" "$@" "$requests/$kind.json" |
    cfssljson -bare "$kind"
}

# Clients of a gateway on their own machine see a member's certificate at localhost.
sign ca server server -hostname="$hosts,127.0.0.1,localhost"
sign "$peer_ca" peer peer -hostname="$hosts"
sign ca client client
# A proxy is a server and a client. It has no common name, because members would authenticate all of its clients as that user.
sign ca proxy peer -hostname="$hosts,127.0.0.1,localhost"
