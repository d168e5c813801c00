import EtcdBase
import EtcdWire

/// The first hits of a sorted range with a limit, chosen while its keys are visited in order. It holds no more hits than the limit.
///
/// The result is that of a stable sort: of two equal hits, the one with the lower key comes first, in descending order too.
final class BestHits {
  private struct Entry: Comparable {
    /// Hits ascend by this number, then by `value` in the direction of the request, then by `place`.
    let rank: Int64
    let value: Bytes
    let isDescending: Bool
    let place: Int
    let hit: RangePlan.Hit

    /// Reversed, so that the heap has the hit on top that is the next to be displaced.
    static func < (a: Entry, b: Entry) -> Bool {
      if a.rank != b.rank { return a.rank > b.rank }
      let order: Int = compareBytes(a.value, b.value)
      return order == 0 ? a.place > b.place : (order > 0) != a.isDescending
    }

    static func == (a: Entry, b: Entry) -> Bool { a.place == b.place }
  }

  private let order: HitOrder
  private let limit: Int
  private var heap: BinaryHeap<Entry> = BinaryHeap()
  /// The rank on top of the heap, once that is full.
  private var worstRank: Int64?
  private var offeredCount: Int = 0
  /// The bytes of the values that are held.
  private(set) var valueBytes: Int = 0

  /// Nil if the request sorts nothing, or keeps so many of the keys that sorting them all is faster.
  init?(_ request: RangeRequest, keyCount: @autoclosure () -> Int) {
    if case .unrecognized = request.sortOrder { return nil }
    if case .unrecognized = request.sortTarget { return nil }
    guard request.limit > 0, !request.isInKeyOrder, request.limit <= keyCount() / 2 else { return nil }
    order = HitOrder(request)
    limit = Int(request.limit)
  }

  /// The hits must be offered with their values.
  var needsValues: Bool { order.target == .value }
  /// True if the limit has excluded a hit.
  var hasMore: Bool { offeredCount > limit }

  func offer(_ hit: RangePlan.Hit) {
    offeredCount += 1
    let number: Int64 = order.target == .key ? Int64(offeredCount) : order.number(hit)
    let rank: Int64 = order.isDescending ? ~number : number
    if let worstRank, rank >= worstRank { return }
    insert(hit, rank: rank, value: [])
  }

  func offer(_ hit: RangePlan.Hit, value: UnsafeRawBufferPointer) {
    offeredCount += 1
    if heap.count == limit, let worst: Bytes = heap.first?.value {
      let comparison: Int = worst.withUnsafeBytes { compareBytes(value, $0) }
      guard order.isDescending ? comparison > 0 : comparison < 0 else { return }
    }
    insert(hit, rank: 0, value: Bytes(value))
  }

  private func insert(_ hit: RangePlan.Hit, rank: Int64, value: Bytes) {
    if heap.count == limit { _ = removeLast() }
    valueBytes += value.count
    heap.push(Entry(rank: rank, value: value, isDescending: order.isDescending, place: offeredCount, hit: hit))
    if heap.count == limit { worstRank = heap.first?.rank }
  }

  /// Removes the hit that comes last in the response. Offer nothing afterwards.
  func removeLast() -> RangePlan.Hit? {
    guard let last: Entry = heap.pop() else { return nil }
    valueBytes -= last.value.count
    return last.hit
  }
}

extension Store {
  /// Offers a hit, with its value if that decides the order. Returns the bytes that were read.
  @discardableResult
  func offer(_ hit: RangePlan.Hit, to best: BestHits) -> Int {
    guard best.needsValues else {
      best.offer(hit)
      return 0
    }
    var byteCount: Int = 0
    withRow(at: hit.modified) { record in
      byteCount = record.count
      best.offer(hit, value: StoredRecord(record).value)
    }
    return byteCount
  }
}
