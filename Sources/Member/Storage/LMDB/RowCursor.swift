import CEtcdLMDB
import EtcdBackend
import EtcdBase
import EtcdChecksums

/// A table in one commit of a mapped store, usually that of the rows.
///
/// The pages of the loop's tree stay unchanged without a read transaction: LMDB never overwrites the pages of the last commit while it writes the next one,
/// and the loop starts another commit only after it has switched to the tree of the previous one.
struct RowTree: Sendable, Equatable {
  let mapAddress: Int
  let pageBytes: Int
  let pageCount: UInt64
  /// All ones if the table is empty.
  let root: UInt64
  let depth: Int
  /// See `LMDBPages.isMapped`.
  var isMapped: Bool = false

  var map: UnsafeRawPointer { UnsafeRawPointer(bitPattern: mapAddress).unsafelyUnwrapped }
  var pages: LMDBPages {
    LMDBPages(
      bytes: UnsafeRawBufferPointer(start: map, count: Int(pageCount) * pageBytes), pageBytes: pageBytes)
  }
}

extension RowTree {
  init(_ table: LMDBTable, in pages: LMDBPages) {
    self.init(
      mapAddress: Int(bitPattern: pages.bytes.baseAddress), pageBytes: pages.pageBytes,
      pageCount: UInt64(pages.count), root: table.root, depth: Int(table.depth), isMapped: pages.isMapped)
  }
}

/// Finds rows by walking LMDB's pages directly. LMDB's own cursors cannot be told to stop at a page that is not in memory.
///
/// Every offset is checked before it is followed, and the caller verifies the checksum of the result, so a damaged page yields no row or a
/// rejected one. `LMDBLibrary` refuses a library with another page layout.
struct RowCursor {
  typealias Row = (record: UnsafeRawBufferPointer, isTombstone: Bool)

  var tree: RowTree { didSet { leaf = nil } }
  /// The leaf of the last search, and the position at which the next row is expected. Lists often read rows in the order of their writes.
  private var leaf: UnsafeRawPointer?
  private var expected: Int = 0

  /// An element begins with eight bytes: the length of its value or the number of its child page, flags, and the length of its key.
  private static var headerBytes: Int { 8 }

  init(_ tree: RowTree) { self.tree = tree }

  /// The remembered leaf may be evicted from memory later.
  mutating func forgetPosition() { leaf = nil }

  /// Nil if the tree has no such row.
  @inline(__always)
  mutating func row(at revision: Revision, prefetches: Bool = true) -> Row? {
    if let (element, leaf) = expectedElement(of: revision) {
      expected &+= 1
      return row(of: element, in: leaf).map { prefetches ? prefetchingNextPage($0) : $0 }
    }
    guard let (element, leaf) = search(revision, mayRead: { _ in true }) else { return nil }
    expected &+= 1
    return row(of: element, in: leaf)
  }

  /// Walks to a row without touching any page that `mayRead` rejects. Returns the bytes of its value if they are on pages of their own,
  /// which were not touched either. Reading this row next needs no second search.
  mutating func separateValue(at revision: Revision, mayRead: (_ page: UInt64) -> Bool)
    -> UnsafeRawBufferPointer?
  {
    guard let (element, leaf) = expectedElement(of: revision) ?? search(revision, mayRead: mayRead),
      Self.isLarge(element)
    else { return nil }
    return row(of: element, in: leaf)?.record
  }

  // MARK: Pages

  @inline(__always)
  private func expectedElement(of revision: Revision) -> (element: UnsafeRawPointer, leaf: UnsafeRawPointer)? {
    guard let leaf, expected < count(of: leaf), let element = element(expected, of: leaf),
      Self.revision(of: element) == revision
    else { return nil }
    return (element, leaf)
  }

  @inline(__always)
  private mutating func search(_ revision: Revision, mayRead: (UInt64) -> Bool) -> (
    element: UnsafeRawPointer, leaf: UnsafeRawPointer
  )? {
    var (number, level): (UInt64, Int) = (tree.root, tree.depth)
    while number < tree.pageCount, mayRead(number) {
      let page: UnsafeRawPointer = tree.map + Int(truncatingIfNeeded: number) &* tree.pageBytes
      let isLeaf: Bool = level <= 1
      // The first element of a branch has no key, and leads to all rows below the second one.
      guard let behind: Int = position(behind: revision, in: page, from: isLeaf ? 0 : 1), behind > 0 else {
        return nil
      }
      if isLeaf {
        guard let element = element(behind &- 1, of: page), Self.revision(of: element) == revision else {
          return nil
        }
        (leaf, expected) = (page, behind &- 1)
        return (element, page)
      }
      let offset: Int = offset(behind &- 1, in: page)
      guard offset <= tree.pageBytes &- Self.headerBytes else { return nil }
      number = page.loadUnaligned(fromByteOffset: offset, as: UInt64.self) & 0xFFFF_FFFF_FFFF
      level &-= 1
    }
    return nil
  }

  /// The position of the first element above `revision`. Nil if the page is damaged.
  @inline(__always)
  private func position(behind revision: Revision, in page: UnsafeRawPointer, from first: Int) -> Int? {
    var (low, high): (Int, Int) = (first, count(of: page))
    while low < high {
      let middle: Int = (low &+ high) >> 1
      guard let element: UnsafeRawPointer = element(middle, of: page) else { return nil }
      if Self.revision(of: element) <= revision { low = middle &+ 1 } else { high = middle }
    }
    return low
  }

  @inline(__always)
  private func count(of page: UnsafeRawPointer) -> Int {
    let end: Int = Int(page.loadUnaligned(fromByteOffset: 12, as: UInt16.self))
    return (min(end, tree.pageBytes) &- LMDBPages.headerBytes) >> 1
  }

  @inline(__always)
  private func offset(_ position: Int, in page: UnsafeRawPointer) -> Int {
    Int(page.loadUnaligned(fromByteOffset: LMDBPages.headerBytes &+ 2 &* position, as: UInt16.self))
  }

  /// Nil unless the element's key lies within the page.
  @inline(__always)
  private func element(_ position: Int, of page: UnsafeRawPointer) -> UnsafeRawPointer? {
    let offset: Int = offset(position, in: page)
    return offset <= tree.pageBytes &- Self.headerBytes &- RevisionKey.plainLength ? page + offset : nil
  }

  // MARK: Elements

  @inline(__always)
  private static func revision(of element: UnsafeRawPointer) -> Revision {
    Revision(
      main: Int64(bigEndian: element.loadUnaligned(fromByteOffset: headerBytes, as: Int64.self)),
      sub: Int64(bigEndian: element.loadUnaligned(fromByteOffset: headerBytes + 9, as: Int64.self)))
  }

  @inline(__always)
  private static func isLarge(_ element: UnsafeRawPointer) -> Bool {
    element.loadUnaligned(fromByteOffset: 4, as: UInt16.self) & LMDBPages.largeFlag != 0
  }

  @inline(__always)
  private func row(of element: UnsafeRawPointer, in leaf: UnsafeRawPointer) -> Row? {
    let length: Int = Int(element.loadUnaligned(as: UInt32.self))
    let keyBytes: Int = Int(element.loadUnaligned(fromByteOffset: 6, as: UInt16.self))
    var value: UnsafeRawPointer = element + (Self.headerBytes &+ keyBytes)
    let space: Int = tree.pageBytes &- (value - leaf)
    if Self.isLarge(element) {
      guard space >= 8, case let first = value.loadUnaligned(as: UInt64.self), first < tree.pageCount,
        length &+ LMDBPages.headerBytes <= Int(tree.pageCount &- first) &* tree.pageBytes
      else { return nil }
      value = tree.map + (Int(first) &* tree.pageBytes &+ LMDBPages.headerBytes)
    } else if length > space {
      return nil
    }
    return (UnsafeRawBufferPointer(start: value, count: length), keyBytes == RevisionKey.tombstoneLength)
  }

  /// Leaves that were written together are neighbours in the file, but a processor does not read ahead across pages. So each row
  /// loads its part of the next page. Larger values have pages of their own, and may not be read at all.
  @inline(__always)
  private func prefetchingNextPage(_ row: Row) -> Row {
    let page: Int = 4096
    guard row.record.count < page / 2, let next: UnsafeRawPointer = row.record.baseAddress?.advanced(by: page)
    else {
      return row
    }
    clmdb_prefetch(next - Int(bitPattern: next) % page, 1)
    clmdb_prefetch(next, row.record.count)
    return row
  }
}
