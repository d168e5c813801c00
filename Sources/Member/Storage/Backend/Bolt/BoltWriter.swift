import EtcdBase

/// Writes a bbolt image from a source, page by page in the order of the file.
///
/// The source is read twice. The first pass only counts pages, since a snapshot stream needs size and root before the
/// first byte. A file can do without it: see `deferMetaPages`. Both passes run in slices. Only the page being filled on each level of the tree is in memory. Like
/// etcd's own files, the file has no free pages and no stored list of them.
package final class BoltWriter {
  private let source: any BoltSource
  private var counting: BoltPass = BoltPass(writes: false)
  private var writing: BoltPass = BoltPass(writes: true)
  private let snapshotChecksum: UInt32?
  private var isCounted = false
  private var isWritten = false
  private var defersMetaPages: Bool = false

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

  /// Saves the counting pass. The image then begins with zeros, which the caller must replace by `metaPages` at the end.
  func deferMetaPages() {
    invariant(!writing.isBegun && snapshotChecksum == nil, "meta pages deferred too late, or despite a stamp")
    defersMetaPages = true
  }

  /// Makes the next `bytes` bytes of the image available to `take`, or all that are left. False at the end.
  /// Counts first, if that is needed and was not done.
  func prepare(bytes: Int) throws(BoltError) -> Bool {
    if !writing.isBegun {
      if !defersMetaPages { _ = try count() }
      writing.pages.output.append(isCounted ? metaPages() : Bytes(repeating: 0, count: 2 * Self.pageBytes))
    }
    if !isWritten, !writing.isBegun || writing.pages.output.count < bytes {
      isWritten = try writing.advance(source, pairs: .max, bytes: bytes)
    }
    // The counting pass verifies no checksums, so it may have met a read error that has passed since.
    let isLonger: Bool = writing.pages.next > counting.pages.next
    let endsAlike: Bool = writing.pages.next == counting.pages.next && writing.root == counting.root
    if isCounted, isLonger || isWritten && !endsAlike {
      throw BoltError(content: "the store is damaged: two passes over it gave different sizes")
    }
    return !writing.pages.output.isEmpty
  }

  /// Calls `body` with at most `bytes` of the prepared bytes, and removes them.
  func take<Value, Failure: Error>(bytes: Int, _ body: (ByteSpan) throws(Failure) -> Value) throws(Failure)
    -> Value
  {
    defer { writing.pages.output.removeFirst(min(bytes, writing.pages.output.count)) }
    return try writing.pages.output.withSpan { prepared throws(Failure) in try body(prepared.prefix(bytes)) }
  }

  var isAtEnd: Bool { isWritten && writing.pages.output.isEmpty }

  /// The first two pages. Only after one of the passes has ended.
  func metaPages() -> Bytes {
    invariant(isCounted || isWritten, "meta pages asked before the root is known")
    var meta = BoltMeta(
      pageBytes: UInt32(Self.pageBytes), root: isCounted ? counting.root : writing.root,
      highWater: isCounted ? counting.pages.next : writing.pages.next, transaction: Self.transaction)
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
private struct BoltPass: ~Copyable {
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
    let image: Bytes? = tree.inLineImage
    // The root page, 0 if the leaf follows inline, and the bucket's sequence.
    let value: Bytes =
      Bytes(littleEndian: image == nil ? tree.finish(&pages) : 0) + Bytes(littleEndian: UInt64(0))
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
