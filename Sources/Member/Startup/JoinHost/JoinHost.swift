// JoinHost: carries out the decisions of `Join` with sockets, files and the replica.
//
// A process with `--join` begins in the `Lobby`, and runs as a member with a `JoinAgent` once it may. Each of these is a `Stage`.
//
// In each stage, and in a member without `--join`, an `OrderDispatcher` handles the recovery commands of `etcdctl cluster`.
