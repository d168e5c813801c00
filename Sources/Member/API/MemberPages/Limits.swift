import EtcdBase
import EtcdDiagnosis

extension Limits.Diagnosis {
  /// A member's reply: some 2 KB, and 200 bytes for each certificate and alarm.
  static var factsBytes: Int { 256 * 1024 }
  /// Requests for the facts of all members that wait for the same replies.
  static var waitingRequests: Int { 256 }
}

extension Limits.Events {
  /// `/diagnosis/cluster` is asked every few seconds, and shows only the newest.
  static var inDiagnosis: Int { 20 }
  /// All events as JSON, if each has the longest text and keys, and JSON escapes them.
  static var pageBytes: Int { 4 * 1024 * 1024 }
  /// A member asks its peers for their events this long after one of its own: the member that served the request knows who sent it.
  static var exchangeDelay: TimeSpan { .seconds(2) }
  /// Requests for the revision of a moment that wait for other members. Anybody may ask.
  static var waitingLookups: Int { 16 }
}

extension Limits.Page {
  /// Prefixes that the page shows.
  static var shownPrefixes: Int { 50 }
  /// Prefixes and clients in a reply to the console: a table that can be read.
  static var consoleRows: Int { 20 }
  /// Keys, and changes, that are read to estimate what fills the store: a prefix with a hundredth of it is seen ten times.
  static var sampledRows: Int { 1_000 }
  /// Of them in one turn of the loop: as much as a small range.
  static var sampledRowsPerTurn: Int { 25 }
  /// The estimate is used for this long, however many people look at the console, unless the store's size changes by a tenth.
  static var estimateAge: TimeSpan { .seconds(30) }
  /// Leases that one request for their clients may name: the address stays below 4 KB.
  static var askedLeases: Int { 200 }
  /// Locks in a reply to the console, and their holders and waiters together: a page that can be read.
  static var shownLocks: Int { 50 }
  static var shownLockKeys: Int { 400 }
  /// Requests for the figures of all members that are under way at a time. The console has two of them.
  static var clusterPages: Int { 16 }
  /// Time for another member to tell its figures.
  static var clusterPageTimeout: TimeSpan { .seconds(2) }
}
