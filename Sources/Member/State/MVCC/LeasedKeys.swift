import EtcdBase

/// The keys of one lease in bytewise order, as their records in the index: eight bytes a key.
///
/// A record must leave before the index frees it. It leaves when its key is deleted, and only a later compaction frees it.
struct LeasedKeys {
  /// None is empty. A change moves the records of one chunk.
  private var chunks: [[KeyRecord]] = []
  private(set) var count: Int = 0
  private static let chunkWidth: Int = 512

  var all: some Sequence<KeyRecord> { chunks.joined() }

  /// The records from `key` on.
  func records(from key: Bytes) -> some Sequence<KeyRecord> {
    let place: Place = key.withUnsafeBytes { find($0) }
    return IteratorSequence(chunks[place.chunk...].joined().makeIterator()).dropFirst(place.offset)
  }

  func contains(_ record: KeyRecord) -> Bool { find(record.key).isFound }

  /// Does nothing if the record is there.
  mutating func insert(_ record: KeyRecord) {
    let place: Place = find(record.key)
    if place.isFound { return }
    count += 1
    if chunks.isEmpty { return chunks = [[record]] }
    chunks[place.chunk].insert(record, at: place.offset)
    guard chunks[place.chunk].count == Self.chunkWidth else { return }
    let (full, half): ([KeyRecord], Int) = (chunks[place.chunk], Self.chunkWidth / 2)
    chunks.replaceSubrange(place.chunk...place.chunk, with: [Array(full[..<half]), Array(full[half...])])
  }

  /// Does nothing if the key is not there.
  mutating func remove(_ key: UnsafeRawBufferPointer) {
    let place: Place = find(key)
    guard place.isFound else { return }
    count -= 1
    chunks[place.chunk].remove(at: place.offset)
    if chunks[place.chunk].isEmpty { chunks.remove(at: place.chunk) }
  }

  private typealias Place = (chunk: Int, offset: Int, isFound: Bool)

  /// Where the key is, or would be.
  private func find(_ key: UnsafeRawBufferPointer) -> Place {
    func isBelow(_ record: KeyRecord) -> Bool { compareBytes(record.key, key) < 0 }
    guard let last: KeyRecord = chunks.last?.last else { return (0, 0, false) }
    // Keys often come in order, and always do at a start.
    if isBelow(last) { return (chunks.count - 1, chunks[chunks.count - 1].count, false) }
    let chunk: Int = chunks.lowerBound { isBelow($0[$0.count - 1]) }
    let offset: Int = chunks[chunk].lowerBound(isBelow)
    return (chunk, offset, compareBytes(chunks[chunk][offset].key, key) == 0)
  }
}
