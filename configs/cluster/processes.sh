# shellcheck shell=bash
# Starts and stops the processes of start.sh and demo.sh. `programs` is the directory of etcd and etcdctl.
programs=${1:-bin}
started=()

stop_all() {
  # make repeats the signal that its process group gets, which must not interrupt the wait.
  trap '' INT TERM HUP
  kill "${started[@]}" 2> /dev/null || true
  wait
}
trap stop_all EXIT
trap 'exit 0' INT TERM HUP

start() {
  "$programs/etcd" "$@" &
  started+=($!)
}

# Exits if any process has exited, so that its error is the last output.
check_running() {
  local process
  for process in "${started[@]}"; do kill -0 "$process" 2> /dev/null || exit 1; done
}

# answers ENDPOINT FLAG...
# Succeeds if the endpoint answers a read. With authentication enabled, an authentication error counts as success.
answers() {
  local output
  output=$(env -i "$programs/etcdctl" --endpoints "$@" --command-timeout 1s get health 2>&1) ||
    [[ $output =~ etcdserver:\ (user name is empty|permission denied) ]]
}

# await ENDPOINTS FLAG...
# Waits until all these endpoints answer.
await() {
  local endpoint
  for endpoint in ${1//,/ }; do
    until answers "$endpoint" "${@:2}"; do
      check_running
      sleep 0.2
    done
  done
  check_running
}
