import EtcdBase

extension Limits.Backup {
  /// Entries that the backup's thread has not written yet. With more, the disk is stuck, and a new snapshot is cheaper than the memory.
  package static var queuedBytes: Int { 64 * 1024 * 1024 }
  /// A file of entries is closed and copied to the target after this time: what a disaster may cost.
  package static var entriesTime: TimeSpan { .seconds(10) }
  /// Or at this size, so that it can be sent and checked in one piece.
  /// With its last batch, such a file still fits into one request to an object store, and needs no multipart upload.
  static var entriesBytes: Int { partBytes / 2 }
  /// While the target is away, entries gather on the member's own disk, up to this size. Then a new snapshot is needed.
  static var spoolBytes: Int64 { 1024 * 1024 * 1024 }
  /// And only while this much is free: the member needs its disk more than the backup does.
  package static var spoolFreeBytes: Int64 { 512 * 1024 * 1024 }
  /// Pause after a failure of the target.
  package static var retryTime: TimeSpan { .seconds(5) }
  /// Between two log lines about different failures. One about the same failure is written once.
  static var noticeTime: TimeSpan { .seconds(60) }
  /// What a member that stops gives the target to take the last entries. The next start copies what it did not take.
  /// Long enough for several slow fsyncs, and below the ten seconds after which Docker kills a container.
  static var stopTime: TimeSpan { .seconds(7) }
  /// Content that is written or read at once.
  static var pieceBytes: Int { 1024 * 1024 }
  /// A large file in a directory is fsynced after this many bytes. One fsync of gigabytes would look like a hanging target, and would
  /// delay the change files.
  static var unsyncedBytes: Int { 16 * 1024 * 1024 }
  /// Parts of a large file in an object store, which accepts 10,000 of them: 160 GB. One part is in memory.
  static var partBytes: Int { 16 * 1024 * 1024 }
  /// Reply of an object store that is no file. A page of a list has a thousand names.
  static var replyBytes: Int { 4 * 1024 * 1024 }
  /// An object store that transfers nothing for so long is given up.
  static var stallTime: TimeSpan { .seconds(30) }
  /// An object store may need minutes to complete a multipart upload, and sends blanks meanwhile. It gets this long in all.
  static var completionTime: TimeSpan { .seconds(60 * 60) }
  /// And this long between two bytes, because some stores send nothing until they are done.
  static var completionSilence: TimeSpan { .seconds(2 * 60) }
  /// Nesting of elements in an object store's reply. A listing has four levels.
  static var xmlDepth: Int { 32 }
  /// A listing with more objects is taken to be endless. A locked bucket, where nothing is merged, gets three million a year.
  static var listedObjects: Int { 10_000_000 }
  /// Consecutive empty pages of a listing. A versioned bucket returns one for each thousand delete markers.
  package static var emptyPages: Int { 1_000 }
  /// A full page of a listing, if the store does not state its size.
  static var pageObjects: Int { 1_000 }
  /// The pause is that much longer for each so many files, so that a large folder costs no more requests than a small one.
  static var checkedObjects: Int { 1_000 }
  /// But a loss must be noticed before the alert about old backups could fire.
  static var longestCheckTime: TimeSpan { .seconds(10 * 60) }
  /// One check reads no further file after this time, because new files wait meanwhile. The next check continues.
  static var rereadBudget: TimeSpan { .seconds(2) }
  /// Files that look unchanged are read again after this time, to find decay. Only an idle cluster depends on a file for so long.
  package static var rereadTime: TimeSpan { .seconds(24 * 60 * 60) }
  /// A replaced checkpoint is removed after this time, when no reader that has listed it still needs it.
  static var checkpointLife: TimeSpan { .seconds(10 * 60) }
  /// Between two snapshots that replace entries which the member could not keep. A disk that stays full must not cause a series.
  static var catchUpTime: TimeSpan { .seconds(5 * 60) }
  /// Failures that become events within `eventPeriod`. A target that comes and goes must not displace the other events.
  package static var failureEvents: Int { 3 }
  package static var eventPeriod: TimeSpan { .seconds(60 * 60) }
  /// Requests to an object store that does not answer, before the whole file is tried again later.
  static var attempts: Int { 3 }
  /// The same if it replies that it is overloaded: six seconds.
  static var busyAttempts: Int { 6 }
  /// Attempts for a request within a multipart upload, over about 45 seconds. Giving up discards all parts that were sent.
  static var partAttempts: Int { 10 }
  /// Multipart uploads whose abort has failed and is retried. Any others are aborted at the member's next start.
  static var abandonedUploads: Int { 16 }
  /// The longest delays before a failed snapshot, and a large change file, are uploaded again.
  static var snapshotRetryTime: TimeSpan { .seconds(10 * 60) }
  static var entriesRetryTime: TimeSpan { .seconds(60) }
  /// Retention is applied at least this often, because an idle cluster takes no snapshots.
  static var cleanupTime: TimeSpan { .seconds(10 * 60) }
  /// A folder that gets no new file for this long has no running writer, which would have added several checkpoints.
  static var inactiveTime: TimeSpan { .seconds(2 * 60) }
  /// The pause before the second attempt. Each later one is twice as long, as AWS's tools do it.
  static var firstPause: TimeSpan { .milliseconds(200) }
  /// The longest pause that a store may ask for by `Retry-After`: by then the next file of entries waits.
  static var longestPause: TimeSpan { .seconds(10) }
  /// Pauses, and waits for `credential_process`, notice the member's stop within this time.
  static var stopCheckTime: TimeSpan { .milliseconds(20) }
  /// Files of entries are merged up to this size. A restore reads a whole file of each member to find a moment.
  package static var mergedBytes: Int64 { 64 * 1024 * 1024 }
  /// Between two warnings that old files cannot be removed or merged. A locked bucket refuses that after every snapshot.
  static var cleanupNoticeTime: TimeSpan { .seconds(24 * 60 * 60) }
  /// The largest file with the history of a folder that is parsed. A real one has less than 1 kB.
  static var labelBytes: Int { 16 << 10 }
  /// A restore gives up after this many unusable files. With more, the target itself is probably failing.
  static var damagedFiles: Int { 16 }
  /// Two timelines that ran side by side, and were last written within this time of each other, may both still be running.
  static var rivalTime: TimeSpan { .seconds(60 * 60) }
  /// The last writes of a replaced timeline may seem this much later than the start of its successor, because clocks differ.
  static var takeoverSlack: TimeSpan { .seconds(60) }
  /// A file with keys has a few lines, and so has the output of `credential_process`.
  static var credentialsBytes: Int { 64 * 1024 }
  /// `credential_process` is killed after this time: no backup is copied while it runs.
  static var credentialsTime: TimeSpan { .seconds(30) }
  /// Temporary keys are renewed so long before they expire. This leaves time for more attempts, and for clocks that differ.
  static var renewalTime: TimeSpan { .seconds(5 * 60) }
}
