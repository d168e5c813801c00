extension Limits {
  /// Snapshots of the store that are sent or written.
  package enum Snapshot {
    /// Snapshots sent to clients at one time. Each holds a reader of the store (`Store.readers`).
    package static var clients: Int { 64 }
    /// Image bytes in one message of a snapshot stream. As etcd 3.4: v3rpc/maintenance.go.
    package static var chunkBytes: Int { 32 * 1024 }
    /// Image bytes written to a file at once.
    package static var fileChunkBytes: Int { 1024 * 1024 }
    /// The v2 tree is split into pairs of this size, since a pair is read and sent whole.
    package static var v2PartBytes: Int { 64 * 1024 }
    /// Before it is sent to a client, a snapshot is counted: pairs between two looks at the clock.
    package static var pairsPerStep: Int { 500 }
    /// Before it is sent to a member, a snapshot is counted: pairs per turn of the loop.
    package static var peerPairsPerTurn: Int { 5_000 }
    /// Chunks of `chunkBytes` sent to a member per turn.
    package static var peerChunksPerTurn: Int { 16 }
  }
}
