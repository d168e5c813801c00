import EtcdBase
import EtcdCLI
import EtcdWire

/// Splits a range request into pages that together give the result of one request. All pages are read at the revision
/// of the first. Their size adapts to a target in bytes. Sends nothing itself.
package struct RangePager {
  private let query: RangeRequest
  /// Nil: no limit.
  private let limit: Int64?
  private var nextKey: Bytes
  private var revision: Int64
  private var pageKeys: Int64
  private let pageBytes: Int
  private var isDone = false
  /// Number of keys in the range, from the first page.
  package private(set) var count: Int64 = 0
  package private(set) var received: Int64 = 0
  /// The first page is there, so the revision of all pages is known.
  private(set) var hasFirst = false

  /// Returns nil if the request cannot be split: it names one key, wants only a count, or has an order or a filter that
  /// a member must apply to the whole range.
  package init?(
    _ query: RangeRequest, firstKeys: Int64 = Limits.Etcdctl.firstPageKeys,
    pageBytes: Int = Limits.Etcdctl.pageBytes
  ) {
    guard !query.rangeEnd.isEmpty, !query.countOnly, query.sortOrder == .none, query.sortTarget == .key,
      query.minCreateRevision == 0, query.maxCreateRevision == 0, query.minModRevision == 0,
      query.maxModRevision == 0
    else { return nil }
    self.query = query
    limit = query.limit > 0 ? query.limit : nil
    nextKey = query.key
    revision = query.revision
    pageKeys = firstKeys
    self.pageBytes = pageBytes
  }

  /// Number of keys that all pages return together.
  package var total: Int64 { limit.map { min($0, count) } ?? count }
  /// True if the limit left keys out, as `more` in a single reply.
  package var hasMore: Bool { limit.map { count > $0 } ?? false }

  /// The request for all keys that are left. Nil after the last page.
  package var rest: RangeRequest? {
    if isDone { return nil }
    var rest: RangeRequest = query
    rest.key = nextKey
    rest.revision = revision
    rest.limit = limit.map { $0 - received } ?? 0
    return rest
  }

  /// The request for the next page. Nil after the last one.
  package var request: RangeRequest? {
    guard var page: RangeRequest = rest else { return nil }
    page.limit = limit == nil ? pageKeys : min(pageKeys, page.limit)
    return page
  }

  /// Largest reply to accept, in bytes. A single key cannot be split, so it gets the client's full limit.
  package var receiveBytes: Int {
    pageKeys == 1 ? Limits.Client.receiveBytes : Limits.Etcdctl.receivedPageBytes
  }

  /// Call this if the reply was too large. Returns true if the next request is smaller, false if it cannot be.
  package mutating func wasTooLarge() -> Bool {
    guard pageKeys > 1 else { return false }
    pageKeys = max(1, pageKeys / 8)
    return true
  }

  package mutating func took(_ reply: RangeResponse) {
    if !hasFirst {
      hasFirst = true
      count = reply.count
      if revision <= 0 { revision = reply.header?.revision ?? 0 }
    }
    received += Int64(reply.kvs.count)
    guard reply.more, let last = reply.kvs.last, limit.map({ received < $0 }) ?? true else {
      isDone = true
      return
    }
    nextKey = last.key + [0]
    adapt(reply.kvs)
  }

  /// Adapts the number of keys per page to their size. Grows at most eightfold at a time, because the next keys may be
  /// larger.
  private mutating func adapt(_ pairs: [KeyValue]) {
    // 32: approximate overhead of a pair beside its key and value.
    let bytes = pairs.reduce(0) { $0 + $1.key.count + $1.value.count + 32 }
    let fitting = Int64(pageBytes) * Int64(pairs.count) / Int64(max(1, bytes))
    pageKeys = max(1, min(fitting, pageKeys * 8, Limits.Etcdctl.pageKeys))
  }
}
