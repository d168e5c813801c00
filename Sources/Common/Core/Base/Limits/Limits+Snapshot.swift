extension Limits {
  /// Snapshots of the store that are sent or written.
  package enum Snapshot {
    /// Snapshots sent to clients at one time. Each holds a reader of the store (`Store.readers`).
    package static var clients: Int { 64 }
    /// Each download has a thread. If a burst of requests started them all at once, the event loop would wait for a CPU behind them.
    package static var startInterval: TimeSpan { .milliseconds(5) }
    /// Image bytes in one message of a snapshot stream. As etcd 3.4: v3rpc/maintenance.go.
    package static var chunkBytes: Int { 32 * 1024 }
    /// Image bytes written to a file at once.
    package static var fileChunkBytes: Int { 1024 * 1024 }
    /// The v2 tree is split into pairs of this size, since a pair is read and sent whole.
    package static var v2PartBytes: Int { 64 * 1024 }
    /// Before a bbolt image is sent, it is counted: pairs between two checks whether it is still wanted.
    package static var pairsPerStep: Int { 5_000 }
    /// Bytes of a bbolt image that its thread hands to the event loop at once.
    package static var pieceBytes: Int { 256 * 1024 }
    /// Pieces or parts that a thread prepares before they are sent, or that wait at the receiver until they are written.
    package static var bufferedParts: Int { 2 }
  }
}
