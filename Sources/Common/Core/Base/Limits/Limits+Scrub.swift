extension Limits {
  /// How a member verifies its own files.
  package enum Scrub {
    /// Shortest pause between two scrubs of an idle member. A compaction or a suspicion ends the pause earlier.
    package static var interval: TimeSpan { .seconds(5) }
    /// Average rate at which scrubs read the store and the WAL. A store of 2 GB is verified every four minutes.
    package static var bytesPerSecond: Int { 8 * 1024 * 1024 }
    /// Highest rate at which a scrub reads from the disk: half the bandwidth of a basic cloud volume. A lower rate would keep the store from
    /// reusing pages for longer.
    package static var diskBytesPerSecond: Int { 64 * 1024 * 1024 }
    /// Bytes between two checks of that rate.
    package static var pacedBytes: Int { 1024 * 1024 }
    /// A scan unmaps the pages that it has passed after this many bytes, but at most this many times.
    package static var unmapBytes: Int { 4 * 1024 * 1024 }
    package static var unmapSteps: Int { 256 }
    /// Row checksums in one block of memory. Removing a row moves at most this many, 16 KiB.
    package static var rowsPerBlock: Int { 1_024 }
    /// The WAL records an fsync after at least this many bytes. Each such record takes 16 bytes.
    package static var syncMarkBytes: Int { 1_024 }
    /// A start searches for records behind the end of the WAL until it has seen this many zero bytes in a row. The rest of the file is
    /// preallocated space, and reading all of it would slow every start.
    package static var holeBytes: Int { 512 * 1024 }
    /// Revisions that the log names when `--force-new-cluster` drops damaged rows.
    package static var namedRows: Int { 20 }
  }
}
