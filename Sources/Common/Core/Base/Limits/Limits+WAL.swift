extension Limits {
  /// The write-ahead log.
  package enum WAL {
    /// Size of a file. A new one begins after the write that reaches it. As etcd 3.4: wal/wal.go.
    package static var segmentBytes: Int { 64 * 1000 * 1000 }
    /// A larger record is damage, not data. As etcd 3.4: wal/decoder.go (10 MB).
    package static var recordBytes: Int { 10 * 1024 * 1024 }
    /// The end of the last file that is written again at start, in case the last process met a failed sync. More than
    /// one turn writes, and it takes a few milliseconds.
    package static var rewrittenBytes: Int { 16 * 1024 * 1024 }
    /// After the disk had no space for the next file, the log tries again when it has grown by this much. A look at the
    /// disk for each write would cost more than it finds.
    package static var spareRetryBytes: Int { 1024 * 1024 }
    /// Largest write that the event loop does itself, with its records' frames. It takes some ten microseconds besides the sync.
    package static var atOnceBytes: Int { 64 * 1024 }
    /// The event loop syncs the log itself only while syncs take less than this on average: nothing else is served meanwhile. Disks for
    /// servers need a tenth of it.
    package static var promptSyncTime: TimeSpan { .milliseconds(1) }
    /// After a single sync that took so long, it leaves them to the log's thread for a while.
    package static var stalledSyncTime: TimeSpan { .milliseconds(20) }
    package static var afterStallTime: TimeSpan { .seconds(10) }
    /// Writes that go to the log's thread after several clients were seen to write. The thread syncs for all of them at once.
    package static var sharedWrites: Int { 64 }
    /// The most that one direct write carries. See `DirectAppender`.
    package static var directWriteBytes: Int { 2 * 1024 * 1024 }
    /// A write below this size initializes the blocks ahead of it. For larger ones, writing each block twice would cost too much bandwidth.
    package static var paddedWriteBytes: Int { 16 * 1024 }
    /// The bytes that it initializes. They take a millisecond on a basic cloud volume.
    package static var paddingBytes: Int { 128 * 1024 }
    /// The writer keeps a buffer of this size between turns. A larger turn gives the rest back.
    package static var bufferBytes: Int { 1024 * 1024 }
  }
}
