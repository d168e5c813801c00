import EtcdBase

extension Limits.Scrub {
  /// The WAL records an fsync after at least this many bytes. Each such record takes 16 bytes.
  static var syncMarkBytes: Int { 1_024 }
  /// A start searches for records behind the end of the WAL until it has seen this many zero bytes in a row. The rest of the file is
  /// preallocated space, and reading all of it would slow every start.
  static var holeBytes: Int { 512 * 1024 }
}

extension Limits.WAL {
  /// Size of a file. A new one begins after the write that reaches it. As etcd 3.4: wal/wal.go.
  package static var segmentBytes: Int { 64 * 1000 * 1000 }
  /// The end of the last file that is written again at start, in case the last process met a failed sync. More than
  /// one turn writes, and it takes a few milliseconds.
  static var rewrittenBytes: Int { 16 * 1024 * 1024 }
  /// After the disk had no space for the next file, the log tries again when it has grown by this much. A look at the
  /// disk for each write would cost more than it finds.
  static var spareRetryBytes: Int { 1024 * 1024 }
  /// Largest write that the event loop does itself, with its records' frames. It takes some ten microseconds besides the sync.
  package static var atOnceBytes: Int { 64 * 1024 }
  /// The writer keeps a buffer of this size between turns. A larger turn gives the rest back.
  static var bufferBytes: Int { 1024 * 1024 }
}
