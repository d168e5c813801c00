/// Every bound of the programs, by whom it bounds. A queue, buffer, cache or retry without a bound here is a bug.
///
/// Each group has a file of its own: `Limits.Watch` is in `Limits+Watch.swift`. A bound that a flag can set names the flag.
///
/// Limits are computed properties. A new value for a `static let` would change the module's interface, and rebuild every module that imports it.
///
/// | group | bounds |
/// |---|---|
/// | `Server` | all connections of one process together: a member's, a proxy's |
/// | `Connection` | one connection, so that a bad client does not hurt the others |
/// | `HTTP2` | an HTTP/2 peer, which may otherwise make us work or hold memory without end |
/// | `Request` | one request of a client |
/// | `Txn` | one transaction |
/// | `Range` | one range request |
/// | `Compaction` | a compaction, and what it may cost the requests beside it |
/// | `Watch` | watchers of the v3 API |
/// | `Lease` | leases |
/// | `Lock` | callers of Lock and Campaign |
/// | `Auth` | users who sign in, and their tokens |
/// | `V2` | clients of the v2 API |
/// | `Replica` | one member's part in the cluster: proposals, applied entries and its log in memory |
/// | `Raft` | what Raft may hold, and what other members may send |
/// | `WAL` | the write-ahead log |
/// | `Store` | the key-value store on disk |
/// | `Snapshot` | snapshots of the store that are sent or written |
/// | `Peer` | other members, and the links to them |
/// | `History` | what members remember about their history, and the quarantine |
/// | `Fitness` | when a member counts as unfit, and how the cluster reacts |
/// | `Page` | pages for operators: health, metrics, profiles, key prefixes |
/// | `AccessLog` | the access log, which must neither delay requests nor fill the memory |
/// | `RepeatedLines` | log lines about failed requests and refused connections |
/// | `Input` | files and encoded values from outside, and the log's lines |
/// | `Resolver` | name look-ups |
/// | `Retry` | retries after a refusal that only an operator can end |
/// | `Client` | the client library, which `etcdctl` and the gRPC proxy use |
/// | `Etcdctl` | commands of `etcdctl` |
/// | `Discovery` | discovery services and DNS discovery |
/// | `HTTPProxy` | the HTTP proxy (`--proxy on` or `readonly`) |
/// | `Gateway` | the TCP gateway (`etcd gateway`) |
/// | `GRPCProxy` | the gRPC proxy (`etcd grpc-proxy`) |
/// | `Mirror` | the mirror of a proxy (`--proxy-mirror`) |
/// | `Leasing` | the gRPC proxy with `--leasing-prefix` |
package enum Limits {}
