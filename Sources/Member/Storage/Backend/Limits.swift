import EtcdBase

extension Limits {
  /// Snapshots of the store that are sent or written.
  package enum Snapshot {
    /// Image bytes in one message of a snapshot stream. As etcd 3.4: v3rpc/maintenance.go.
    package static var chunkBytes: Int { 32 * 1024 }
    /// Image bytes written to a file at once.
    static var fileChunkBytes: Int { 1024 * 1024 }
    /// The v2 tree is split into pairs of this size, since a pair is read and sent whole.
    static var v2PartBytes: Int { 64 * 1024 }
    /// Before a bbolt image is sent, it is counted: pairs between two checks whether it is still wanted.
    static var pairsPerStep: Int { 5_000 }
    /// Bytes of a bbolt image that its thread hands to the event loop at once.
    static var pieceBytes: Int { 256 * 1024 }
  }
}

extension Limits.Store {
  /// Interval between attempts to write to a full disk.
  package static var fullDiskRetryInterval: TimeSpan { .milliseconds(200) }
  /// The longest pause between attempts to write a mirror's copy as a snapshot. Each one reads the whole copy.
  package static var setAsideRetryInterval: TimeSpan { .seconds(600) }
  /// A write of the store that fails with EIO, although the disk has space, is repeated this often. Then the disk counts as broken.
  static var repeatedWrites: Int { 3 }
  /// Longer keys of small buckets go to a table of their own. The engine accepts 511 bytes.
  static var keyBytes: Int { 500 }
}
