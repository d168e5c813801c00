import EtcdBase

/// Writes a bbolt image from a source, page by page in the order of the file.
///
/// The source is read twice. The first pass only counts pages, since a snapshot stream needs size and root before the
/// first byte. Both passes run in slices. Only the page being filled on each level of the tree is in memory. Like
/// etcd's own files, the file has no free pages and no stored list of them.
package final class BoltWriter {
  private let source: any BoltSource
  private var counting: BoltPass = BoltPass(writes: false)
  private var writing: BoltPass = BoltPass(writes: true)
  private let snapshotChecksum: UInt32?
  private var isCounted = false
  private var isWritten = false

  /// Go's page size on every system etcd is released for.
  static let pageBytes = 4096
  /// Any number above 1 works. It must be even, since an even one belongs on the first meta page. Later writes raise
  /// it, so that an unchanged image can be recognised.
  static let transaction: UInt64 = 2

  /// - Parameter snapshotChecksum: if set, the image gets a `TransferStamp`.
  package init(_ source: any BoltSource, snapshotChecksum: UInt32? = nil) {
    self.source = source
    self.snapshotChecksum = snapshotChecksum
    if snapshotChecksum != nil { counting.content = CRC32C() }
  }

  /// Counts about `pairs` more pairs. True when `imageBytes` is known.
  package func count(pairs: Int = .max) throws(BoltError) -> Bool {
    if !isCounted { isCounted = try counting.advance(source, pairs: pairs, bytes: .max) }
    return isCounted
  }

  /// Size of the whole image. Only after `count` has returned true.
  package var imageBytes: Int64 {
    invariant(isCounted, "size of an image asked before it was counted")
    return Int64(counting.pages.next) * Int64(Self.pageBytes)
  }

  /// The next part of the image, of `bytes` bytes or slightly more, since a pair is never split. Nil at the end.
  /// Counts first, if that was not done.
  package func next(bytes: Int) throws(BoltError) -> Bytes? {
    if isWritten { return nil }
    _ = try count()
    if !writing.isBegun { writing.pages.output = metaPages() }
    isWritten = try writing.advance(source, pairs: .max, bytes: bytes)
    // The counting pass verifies no checksums, so it may have met a read error that has passed since.
    if writing.pages.next > counting.pages.next
      || isWritten && (writing.pages.next != counting.pages.next || writing.root != counting.root)
    {
      throw BoltError(content: "the store is damaged: two passes over it gave different sizes")
    }
    return exchange(&writing.pages.output, with: [])
  }

  private func metaPages() -> Bytes {
    var meta = BoltMeta(
      pageBytes: UInt32(Self.pageBytes), root: counting.root, highWater: counting.pages.next,
      transaction: Self.transaction)
    let first = stamped(meta.page(number: 0))
    meta.transaction -= 1
    var second: Bytes = stamped(meta.page(number: 1))
    if let history: History = source.history { HistoryStamp.write(history, into: &second) }
    return first + second
  }

  private func stamped(_ page: Bytes) -> Bytes {
    guard let snapshotChecksum, let content: CRC32C = counting.content else { return page }
    let stamp: Bytes = TransferStamp(content: content.value, snapshot: snapshotChecksum).bytes
    return Bytes(page[..<TransferStamp.offset]) + stamp + Bytes(page[(TransferStamp.offset + stamp.count)...])
  }
}

/// One pass over the source: a tree for each bucket, then one for the buckets themselves.
private struct BoltPass {
  var pages: BoltOutput
  private(set) var root: UInt64 = 0
  private(set) var isBegun = false
  /// Of all pairs so far, for a `TransferStamp`. Nil if none is wanted.
  var content: CRC32C?

  private var bucket = 0
  private var lastKey: Bytes?
  private var tree = BoltTree()
  /// The finished buckets: name and value in the root's tree.
  private var tops: [(name: Bytes, value: Bytes)] = []

  init(writes: Bool) { pages = BoltOutput(writes: writes) }

  /// Continues until about `pairs` pairs were read or `bytes` bytes of output exist. True at the end.
  mutating func advance(_ source: any BoltSource, pairs: Int, bytes: Int) throws(BoltError) -> Bool {
    isBegun = true
    var left = pairs
    let names = source.bucketNames
    while bucket < names.count {
      var isFull = false
      func visit(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool {
        tree.add(flags: 0, key, value, &pages)
        if var crc: CRC32C = content {
          TransferStamp.add(key, value, to: &crc)
          content = crc
        }
        left -= 1
        isFull = left <= 0 || pages.output.count >= bytes
        if isFull { lastKey = Bytes(key) }
        return !isFull
      }
      if pages.writes || content != nil {
        try source.scan(bucket, after: lastKey, visit)
      } else {
        try source.scanSizes(bucket, after: lastKey, visit)
      }
      if isFull { return false }
      finishBucket(names[bucket])
    }
    finishRoot()
    return true
  }

  private mutating func finishBucket(_ name: Bytes) {
    var value = Bytes()
    let image: Bytes? = tree.inLineImage
    // The root page, 0 if the leaf follows inline, and the bucket's sequence.
    value.append(u64: image == nil ? tree.finish(&pages) : 0)
    value.append(u64: 0)
    content?.update(name)
    tops.append((name, value + (image ?? [])))
    tree = BoltTree()
    bucket += 1
    lastKey = nil
  }

  private mutating func finishRoot() {
    for (name, value) in tops {
      name.withUnsafeBytes { k in
        value.withUnsafeBytes { v in
          tree.add(flags: BoltPage.bucketFlag, k, v, &pages)
        }
      }
    }
    root = tree.finish(&pages)
  }
}
