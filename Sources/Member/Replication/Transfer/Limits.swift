import EtcdBase

extension Limits {
  /// Moving a store from one member to another.
  package enum Transfer {
    /// The size of a part of a store stream. Each part takes one round trip, so a link with 40 ms carries at most 100 MB/s.
    static var partBytes: ClosedRange<Int> { (256 * 1024)...(4 * 1024 * 1024) }
    /// Parts are sized to take this long, which is about the work that a broken connection loses.
    static var partTime: TimeSpan { .seconds(2) }
    /// Once a store is flowing, a request is given up when no byte has moved for this long.
    static var stallTime: TimeSpan { .seconds(15) }
    /// A leader's patience doubles after each stalled transfer, at most this often, so that a member with a slow disk gets its store too.
    package static var stallDoublings: Int { 10 }
    package static var progressCheckInterval: TimeSpan { .milliseconds(250) }
    /// After the last byte of a bbolt image, its receiver gets the time to fsync or convert it at this rate.
    static var savedBytesPerSecond: Int { 5_000_000 }
    /// A transfer whose connection is broken can be resumed for this long. Meanwhile the sender keeps a view of its store.
    static var resumeTime: TimeSpan { .seconds(60) }
    /// A repair turns to another source when connections have been refused for this long: the process has probably exited.
    static var refusedResumeTime: TimeSpan { .seconds(5) }
    /// The delay before a part is sent or requested again.
    static var resumeInterval: TimeSpan { .milliseconds(250) }
    /// The delays between transfers that fail at once. A refusal for lack of space gets the longest one.
    static var retryDelay: ClosedRange<TimeSpan> { .milliseconds(100)...(.seconds(5)) }
    /// The longest delay between transfers that fail after much work.
    static var longestRetryDelay: TimeSpan { .seconds(300) }
    /// Go etcd closes a peer connection after five silent seconds. While a sender waits for its disk, it sends a byte at this interval.
    static var keepaliveInterval: TimeSpan { .seconds(1) }
    /// The bytes that it holds back for that purpose, which last for more than an hour.
    static var keepaliveBytes: Int { 4096 }
    /// An fsync of the sender's WAL that takes longer than this counts as a sign that a transfer is in the way.
    static var tolerableSyncTime: TimeSpan { .milliseconds(20) }
    /// A transfer then pauses for as long as that fsync took, but at most this long per 4 MiB, so that it still ends on a slow disk.
    static var longestPause: TimeSpan { .milliseconds(100) }
    /// The interval between log lines about the progress of a transfer.
    static var reportInterval: TimeSpan { .seconds(30) }
    /// The part of a refusal's text that is kept. It may name several files.
    static var reasonBytes: Int { 2048 }
  }
}

extension Limits.Peer {
  /// The message before a received store: the v2 tree as JSON.
  static var snapshotMessageBytes: UInt64 { 512 * 1024 * 1024 }
}

extension Limits.Repair {
  /// The source of a repair may be silent for this long, while it commits and measures its store.
  static var sourceSilence: TimeSpan { .seconds(60) }
}
