import EtcdBase
import EtcdCLI
import EtcdOfflineCommands
import EtcdV3Support
import EtcdWire

/// The pairs of a range at one revision, one by one. Each page may come from the cluster or from a backup.
struct PairCursor {
  private var pager: RangePager
  /// What is left of the last page.
  private(set) var page: ArraySlice<KeyValue> = []

  init(_ range: KeyRange, at revision: Int64) {
    guard
      let pager: RangePager = RangePager(
        RangeRequest(key: range.key, rangeEnd: range.rangeEnd, revision: revision))
    else {
      broken("a cursor over a single key")
    }
    self.pager = pager
  }

  mutating func removeFirst() { page.removeFirst() }

  /// Nil after the last pair.
  mutating func first(_ invocation: Invocation) throws(Failure) -> KeyValue? {
    if page.isEmpty {
      var reader: RangeReader = RangeReader(invocation, pager)
      page = try reader.next()?.kvs[...] ?? []
      pager = reader.pager
    }
    return page.first
  }

  mutating func first(in backup: BackupHistory) throws -> KeyValue? {
    while page.isEmpty, let request: RangeRequest = pager.request {
      if let reply: RangeResponse = try backup.range(request, byteLimit: pager.receiveBytes) {
        pager.took(reply)
        page = reply.kvs[...]
      } else if !pager.wasTooLarge() {
        throw Failure(.error, "a value in \(backup.place) is too large")
      }
    }
    return page.first
  }

  mutating func continueAtNewestRevision() {
    if let rest: RangeRequest = pager.rest { self = PairCursor(KeyRange(rest.key, rest.rangeEnd), at: 0) }
  }
}
