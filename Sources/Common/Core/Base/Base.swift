// Base: the values that all modules share: bytes, time, identifiers, JSON, log lines and limits.
//
// It imports and exports only Buffers and Runtime. It has no socket, file, thread, clock or source of randomness: callers pass the time
// as an `Instant` and random numbers as a `SeededRandom`.

@_exported import EtcdBuffers
@_exported import EtcdRuntime

/// The etcd release that members and clients see. `/version` and Status report it.
package let etcdVersion = "3.7.1"
/// The version of the gRPC API, which clients name in each call.
package let etcdAPIVersion = "3.7"
/// Our own version, which `--version` prints on a separate line.
package let projectVersion = "0.7.0"
