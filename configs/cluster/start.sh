#!/usr/bin/env bash
# `make cluster`: starts three members and a readonly proxy from bin/, with their data in the working directory. Ctrl-C stops them.
set -eu
configs=$(dirname "$0")/..
members=127.0.0.1:12379,127.0.0.1:22379,127.0.0.1:32379
started=()
trap 'kill "${started[@]}" 2> /dev/null || true; wait' EXIT
trap exit INT TERM

start() {
  bin/etcd --config-file "$configs/$1.yml" &
  started+=($!)
}

# Exits if any process has exited, so that its error is the last output.
check_running() {
  local process
  for process in "${started[@]}"; do kill -0 "$process" 2> /dev/null || exit 1; done
}

# Succeeds if the endpoint answers a read. With authentication enabled, an authentication error counts as success.
answers() {
  local output
  output=$(env -i bin/etcdctl --endpoints "$1" --command-timeout 1s get health 2>&1) || [[ $output == *"user name is empty"* ]]
}

# Waits until all these endpoints answer.
await() {
  local endpoint
  for endpoint in ${1//,/ }; do
    until answers "$endpoint"; do
      check_running
      sleep 0.2
    done
  done
}

for name in m1 m2 m3; do start cluster/$name; done
await $members
start proxy-readonly
await 127.0.0.1:2379
# The members log the cluster version shortly after they start serving.
sleep 1
check_running

cat << END

Three members listen on $members, with their data in m1.etcd, m2.etcd and m3.etcd.
A readonly proxy in front of them listens on 127.0.0.1:2379, the default port. In another terminal:
  bin/etcdctl --endpoints 127.0.0.1:12379 put greeting hello     # writes go to a member
  bin/etcdctl get greeting                                       # reads go through the proxy
  curl -s http://127.0.0.1:2379/v3/kv/range -d '{"key":"Z3JlZXRpbmc="}'
  bin/etcdctl --endpoints $members endpoint status -w table
Ctrl-C stops them.
END
wait
