#!/usr/bin/env bash
# `make demo`: starts a discovery service, three members that bootstrap from it, and a readonly proxy. One secret secures them all.
# Their data is temporary.
#
#   demo.sh [DIRECTORY OF THE PROGRAMS]
set -eu
# shellcheck source=configs/cluster/processes.sh
. "$(dirname "$0")/processes.sh" "${1:-bin}"
# The settings of another etcd on this machine, such as its data directory, must not apply.
unset "${!ETCD@}"
export no_proxy=127.0.0.1
data=$(mktemp -d -t etcd-demo.XXXXXX)

clean_up() {
  [ $? = 0 ] || tail -n 5 "$data"/*.log >&2 || true
  stop_all
  rm -r "$data"
}
trap clean_up EXIT

# The proxy's URL, and then the client and peer URLs of the discovery service and of each member. A port that is in use is skipped.
urls=()
for port in ${DEMO_PORTS:-2379 4001 7001 12379 12380 22379 22380 32379 32380}; do
  while [[ "${urls[*]} " == *":$port "* ]] || (: < "/dev/tcp/127.0.0.1/$port") 2> /dev/null; do port=$((port + 1)); done
  urls+=("https://127.0.0.1:$port")
done
# The discovery service has no TLS.
for n in 1 2; do urls[n]=${urls[n]/https/http}; done
proxy=${urls[0]}
members=${urls[3]},${urls[5]},${urls[7]}

# start_member NAME CLIENT_URL PEER_URL FLAG...
start_member() {
  start --name "$1" --data-dir "$data/$1" --listen-client-urls "$2" --advertise-client-urls "$2" \
    --listen-peer-urls "$3" --initial-advertise-peer-urls "$3" "${@:4}" 2> "$data/$1.log"
}

show() {
  echo "\$ $programs/etcdctl $*"
  ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s "$programs/etcdctl" "$@"
}

echo "Starting a discovery service, three members and a readonly proxy, with their data and logs in $data"
start_member discovery "${urls[@]:1:2}" --initial-cluster "discovery=${urls[2]}"
await "${urls[1]}"
discovery=$("$programs/etcd" discovery-token --size 3 --endpoints "${urls[1]}")
secret=$data/join.secret
(umask 077; head -c 32 /dev/urandom | base64 > "$secret")
for n in 1 2 3; do start_member "m$n" "${urls[@]:2*n+1:2}" --discovery "$discovery" --join-secret-file "$secret"; done
await "$members" --join-secret-file "$secret"

echo
echo "The holder of the secret is root. It issues certificates for the proxy and for an application:"
as_root=(--join-secret-file "$secret" --endpoints "${urls[3]}")
show "${as_root[@]}" cert edge --proxy --host 127.0.0.1 --dir "$data/edge"
show "${as_root[@]}" cert app --read greeting --dir "$data/app"
start proxy --readonly --discovery "$discovery" --certs-dir "$data/edge" --data-dir "$data/proxy" --listen-addr "$proxy" 2> "$data/proxy.log"
await "$proxy" --cacert "$data/app/ca.crt"

cat << END

Discovery URL:   $discovery
Members:         $members
Readonly proxy:  $proxy

Root writes at a member, and the application reads through the proxy:
END
show "${as_root[@]}" put greeting hello
show --certs-dir "$data/app" --endpoints "$proxy" get greeting
echo
[ "$programs" = bin ] || echo "This is an unoptimized debug build. Do not measure or deploy it: \`make build\` makes the optimized programs."
echo "Try these commands in another terminal. Ctrl-C stops the demo and deletes its data."
wait
