import EtcdBase
import EtcdV2Tree

extension Limits.Auth {
  /// Streams and watchers whose permissions are checked in one step after users or roles have changed: about a millisecond.
  static var reviewedWatchersPerStep: Int { 2_000 }
}

extension Limits.Page {
  /// Distinct `client-api-version` values with a metric of their own. Further ones count as "other".
  package static var clientVersions: Int { 32 }
}

extension Limits.Range {
  /// Time of one turn of the loop for ranges answered at once. Further ones are treated like large ranges, so that a
  /// read of one key does not wait behind very many of them.
  static var immediateTimePerTurn: TimeSpan { .milliseconds(5) }
  /// Time of one turn that all large ranges share.
  static var slicedTimePerTurn: TimeSpan { .microseconds(300) }
  /// Rows, and bytes, computed between two looks at the clock.
  package static var stepRows: Int { 128 }
  package static var stepBytes: Int { 64 * 1024 }
  /// Rows in memory of all ranges that are sorted by something else than the key: 40 bytes each, twice that while
  /// sorting. Another such range waits.
  static var sortedRows: Int { 2_000_000 }
}

extension Limits.Request {
  /// Memory of a request message that waits for a read index, besides its bytes. It counts for the client's connection.
  static var deferredMessageBytes: Int { 64 }
  /// Bytes of JSON for each byte of the largest message. Base64 makes four of three. Names and spaces need the rest.
  static var jsonBytesPerByte: Int { 2 }
  /// A deadline further away than this counts as none. Clients send the largest number for "never".
  static var deadlineTime: TimeSpan { .seconds(365 * 24 * 3600) }
  /// The buffer for replies keeps this much memory. A larger reply gives the rest back.
  static var reusedReplyBytes: Int { 1024 * 1024 }
}

extension Limits.Server {
  /// Log lines about slow calls, in a burst and per second.
  package static var slowCallLineBurst: Int { 10 }
  package static var slowCallLinesPerSecond: Int { 1 }
}

extension Limits.V2 {
  /// Watchers, about 300 bytes each and their connection. Another one is refused.
  static var watchers: Int { 100_000 }
  /// Watchers notified per turn of the loop: a millisecond. Their event is encoded once.
  static var notificationsPerTurn: Int { 500 }
  /// Memory that a watcher counts for, besides its path.
  static var watcherOverheadBytes: Int { 300 }
}

extension Limits.Watch {
  /// Bytes of a stream's message that are printed as JSON in one turn: some 10,000 deletions, or 3 ms.
  package static var printedBytes: Int { 256 * 1024 }
  /// Events of one response that a lock or an election decodes. Beyond it they read their keys anew.
  static var internalEvents: Int { 16_384 }
  /// Memory that a watcher counts for, besides its keys, if no other one has the same keys.
  static var watcherOverheadBytes: Int { 120 }
}
