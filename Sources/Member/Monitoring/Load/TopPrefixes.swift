import EtcdBase

/// Finds the key prefixes that cost most, in a table of fixed size: the Space-Saving sketch (Metwally, Agrawal and El Abbadi,
/// 2005) with a weight for each request.
///
/// A prefix that is not in the full table replaces the cheapest one and inherits its cost. So a cost is never too low, and too
/// high by `inherited` at most. A prefix that causes more than a 128th of all cost is always in the table. Counting allocates
/// nothing and takes about fifty nanoseconds.
package final class TopPrefixes {
  /// Counters of one prefix since it entered the table.
  package struct Row {
    package var requests: UInt64 = 0
    package var bytes: UInt64 = 0
    package var nanoseconds: UInt64 = 0
    /// Cost of the prefixes that it replaced.
    package var inherited: UInt64 = 0
    fileprivate var length = 0
  }

  package struct Entry {
    package let prefix: Bytes
    /// Nanoseconds of the loop, with a microsecond for each request and a nanosecond for each byte.
    package let cost: UInt64
    package let row: Row

    /// Without what an earlier entry of the same prefix had counted, and without inherited cost.
    func added(since earlier: Entry?) -> Entry {
      // A prefix that has left the table and come back inherited another cost, and counts from zero.
      guard let earlier, earlier.row.inherited == row.inherited else {
        return Entry(prefix: prefix, cost: cost &- row.inherited, row: row)
      }
      let added: Row = Row(
        requests: row.requests &- earlier.row.requests, bytes: row.bytes &- earlier.row.bytes,
        nanoseconds: row.nanoseconds &- earlier.row.nanoseconds)
      return Entry(prefix: prefix, cost: cost &- earlier.cost, row: added)
    }
  }

  private static let capacity = Limits.Page.prefixes
  private typealias Lanes = SIMD16<UInt32>
  private let seed: UInt64
  private(set) var count = 0
  /// Hashes of the prefixes, 0 in free places; searched sixteen at a time.
  private var tags: [Lanes] = Array(repeating: .zero, count: capacity / Lanes.scalarCount)
  private var costs: [UInt64] = Array(repeating: 0, count: capacity)
  private var rows: [Row] = Array(repeating: Row(), count: capacity)
  private var text: Bytes = Bytes(repeating: 0, count: capacity * Limits.Page.prefixBytes)

  /// - Parameter seed: keys the hash, so that nobody can choose keys that collide.
  init(seed: UInt64) {
    invariant(Self.capacity % Lanes.scalarCount == 0, "the table is searched in whole lanes")
    self.seed = seed
  }

  func removeAll() {
    count = 0
    for index in tags.indices { tags[index] = .zero }
    for index in costs.indices { costs[index] = 0 }
  }

  /// Records one request for this key. With `requests` 0 it adds bytes and time to an earlier one.
  ///
  /// - Parameter isName: it is not cut at a slash.
  func record(_ key: Bytes, isName: Bool = false, requests: UInt64 = 1, bytes: Int, took: TimeSpan) {
    key.withSpan { key in
      let length: Int = isName ? min(key.count, Limits.Page.prefixBytes) : Key.prefixLength(key)
      let prefix = key.extracting(..<length)
      let place = place(of: prefix)
      var row: Row = rows[place]
      row.requests &+= requests
      row.bytes &+= UInt64(bytes)
      row.nanoseconds &+= UInt64(max(0, took.nanoseconds))
      rows[place] = row
      costs[place] &+= requests &* 1_000 &+ UInt64(bytes) &+ UInt64(max(0, took.nanoseconds))
    }
  }

  /// The row of a prefix, which is added if it is missing.
  private func place(of prefix: ByteSpan) -> Int {
    let tag = tag(of: prefix)
    let wanted = Lanes(repeating: tag)
    var base = 0
    while base < count {
      let found = tags[base / Lanes.scalarCount] .== wanted
      if any(found) {
        for lane in 0..<Lanes.scalarCount where found[lane] && holds(prefix, at: base + lane) {
          return base + lane
        }
      }
      base += Lanes.scalarCount
    }
    return insert(prefix, tag)
  }

  private func holds(_ prefix: ByteSpan, at place: Int) -> Bool {
    text.withSpan { $0.extracting(range(at: place)).equals(prefix) }
  }

  private func range(at place: Int) -> Range<Int> {
    place * Limits.Page.prefixBytes..<place * Limits.Page.prefixBytes + rows[place].length
  }

  private func insert(_ prefix: ByteSpan, _ tag: UInt32) -> Int {
    let place: Int
    if count < Self.capacity {
      place = count
      count += 1
    } else {
      place = cheapest()
    }
    tags[place / Lanes.scalarCount][place % Lanes.scalarCount] = tag
    rows[place] = Row(inherited: costs[place], length: prefix.count)
    text.overwrite(at: place * Limits.Page.prefixBytes, with: prefix)
    return place
  }

  private func cheapest() -> Int {
    var best = 0
    var least = costs[0]
    for place in 1..<Self.capacity where costs[place] < least {
      least = costs[place]
      best = place
    }
    return best
  }

  /// Eight bytes at a time; never 0.
  private func tag(of prefix: ByteSpan) -> UInt32 {
    var hash = seed ^ UInt64(prefix.count)
    var offset = 0
    while offset + 8 <= prefix.count {
      hash = Self.mix(hash ^ prefix.littleEndian(UInt64.self, at: offset))
      offset += 8
    }
    var rest: UInt64 = 0
    while offset < prefix.count {
      rest = rest << 8 | UInt64(prefix[offset])
      offset += 1
    }
    return UInt32(truncatingIfNeeded: Self.mix(hash ^ rest) >> 32) | 1
  }

  private static func mix(_ value: UInt64) -> UInt64 {
    let product = value.multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
    return product.high ^ product.low
  }

  /// All rows, the most expensive first.
  package var entries: [Entry] {
    (0..<count).map { place in
      Entry(
        prefix: Bytes(text[range(at: place)]), cost: costs[place],
        row: rows[place])
    }.sorted { $0.cost > $1.cost }
  }
}
