#!/usr/bin/env bash
# `make cluster`: starts three members and a readonly proxy from bin/, with their data in the working directory. Ctrl-C stops them.
set -eu
configs=$(dirname "$0")/..
members=127.0.0.1:12379,127.0.0.1:22379,127.0.0.1:32379
# shellcheck source=configs/cluster/processes.sh
. "$configs/cluster/processes.sh" bin

for name in m1 m2 m3; do start --config-file "$configs/cluster/$name.yml"; done
await $members
start proxy --config-file "$configs/proxy.yml"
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
