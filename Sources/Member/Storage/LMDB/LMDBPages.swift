import EtcdBackend
import EtcdBase

/// The layout of LMDB's files (little-endian, 64 bits). As LMDB 0.9: mdb.c, MDB_page, MDB_node, MDB_db, MDB_meta.
struct LMDBPages {
  let bytes: UnsafeRawBufferPointer
  let pageBytes: Int
  /// The bytes are a read-only mapping of the file, so unmapping a page loses nothing.
  var isMapped: Bool = false
  var count: Int { bytes.count / pageBytes }

  static let headerBytes = 16
  static let branch: UInt16 = 1
  static let leaf: UInt16 = 2
  static let overflow: UInt16 = 4
  static let meta: UInt16 = 8
  /// The flags above. Others have no meaning in a file.
  static let kinds: UInt16 = 15
  /// Flag of a pair: its value is on pages of its own.
  static let largeFlag: UInt16 = 1
  /// Flag of a pair: its value is a table.
  static let tableFlag: UInt16 = 2
  /// No tree of a member is nearly as deep. As LMDB: CURSOR_STACK.
  static let deepest: UInt16 = 32
}

/// A tree: its root, and the counts of its content.
struct LMDBTable {
  var flags: UInt16
  var depth: UInt16
  var branchPages: UInt64
  var leafPages: UInt64
  var overflowPages: UInt64
  var entries: UInt64
  /// All ones if the tree is empty.
  var root: UInt64

  static let bytes = 48
  /// The flags that change how LMDB orders and finds pairs. Only the tree of free pages has one, `numberedFlag`.
  static let orderFlags: UInt16 = 0x7F
  static let numberedFlag: UInt16 = 8

  /// Nil if the bytes are too few, or the tree is too deep.
  init?(_ bytes: UnsafeRawBufferPointer) {
    guard bytes.count >= Self.bytes else { return nil }
    flags = bytes.u16(4)
    depth = bytes.u16(6)
    branchPages = bytes.u64(8)
    leafPages = bytes.u64(16)
    overflowPages = bytes.u64(24)
    entries = bytes.u64(32)
    root = bytes.u64(40)
    if depth > LMDBPages.deepest { return nil }
  }
}

/// One of the two meta pages: a commit.
struct LMDBMeta {
  var pageBytes: Int
  /// The tree with the names of the tables.
  var tables: LMDBTable
  /// The tree with the lists of free pages.
  var free: LMDBTable
  var lastPage: UInt64
  var transaction: UInt64
  /// Even transactions are on the first page, odd ones on the second. A new file has none on both.
  var isInItsPlace: Bool

  static let magic: UInt32 = 0xBEEF_C0DE
  static let largestPageBytes: Int = 32_768
  private static let version: UInt32 = 1
  private static let bytes = 136

  private init?(in bytes: UnsafeRawBufferPointer, at offset: Int) {
    let start = offset + LMDBPages.headerBytes
    guard bytes.count >= start + Self.bytes, bytes.u16(offset + 10) & LMDBPages.meta != 0,
      bytes.u32(start) == Self.magic, bytes.u32(start + 4) == Self.version
    else { return nil }
    // The table of free pages has the page size in its flags.
    let size = Int(bytes.u32(start + 24))
    guard size >= 512, size <= Self.largestPageBytes, size & (size - 1) == 0 else { return nil }
    let table = UnsafeRawBufferPointer(rebasing: bytes[(start + 72)..<(start + 72 + LMDBTable.bytes)])
    guard let tables = LMDBTable(table),
      let free: LMDBTable = LMDBTable(UnsafeRawBufferPointer(rebasing: bytes[(start + 24)...]))
    else { return nil }
    pageBytes = size
    self.tables = tables
    self.free = free
    lastPage = bytes.u64(start + 120)
    transaction = bytes.u64(start + 128)
    isInItsPlace = transaction == 0 || (transaction % 2 == 0) == (offset == 0)
  }

  /// The file was written by an LMDB whose format this one cannot read.
  static func isLater(_ bytes: UnsafeRawBufferPointer) -> Bool {
    let start = LMDBPages.headerBytes
    guard bytes.count >= start + 8, bytes.u32(start) == magic else { return false }
    return bytes.u32(start + 4) > version || hasLargerPages(bytes)
  }

  /// A damaged page size does not lead to a second meta page that confirms it.
  private static func hasLargerPages(_ bytes: UnsafeRawBufferPointer) -> Bool {
    let start: Int = LMDBPages.headerBytes
    guard bytes.count >= start + Self.bytes, case let size = Int(bytes.u32(start + 24)),
      size > largestPageBytes,
      bytes.count >= size + start + Self.bytes
    else { return false }
    return bytes.u32(size + start) == magic && bytes.u32(size + start + 24) == size
  }

  static func newestFirst(in bytes: UnsafeRawBufferPointer) -> [LMDBMeta] {
    let first = LMDBMeta(in: bytes, at: 0)
    // If the first one is damaged, the position of the second is unknown.
    let sizes = first.map { [$0.pageBytes] } ?? [4096, 8192, 16_384, 32_768]
    let second = sizes.lazy.compactMap { LMDBMeta(in: bytes, at: $0) }.first
    return [first, second].compactMap { $0 }.sorted { $0.transaction > $1.transaction }
  }
}

/// A branch or a leaf.
struct LMDBNode {
  let page: UnsafeRawBufferPointer
  let number: UInt64
  let isLeaf: Bool
  let count: Int

  struct Element {
    var flags: UInt16
    var key: UnsafeRawBufferPointer
    /// In a branch the child's page, in a leaf the length of the value.
    var number: UInt64
    /// Offset of the value in the page.
    var valueOffset: Int
  }

  init(_ pages: LMDBPages, _ number: UInt64) throws(BoltError) {
    guard number >= 2, number < UInt64(pages.count) else { throw BoltError(page: number, "outside the file") }
    let start = Int(number) * pages.pageBytes
    page = UnsafeRawBufferPointer(rebasing: pages.bytes[start..<start + pages.pageBytes])
    self.number = number
    let kind = page.u16(10) & LMDBPages.kinds
    guard page.u64(0) == number, kind == LMDBPages.branch || kind == LMDBPages.leaf else {
      throw BoltError(page: number, "neither a branch nor a leaf")
    }
    isLeaf = kind == LMDBPages.leaf
    let end = Int(page.u16(12))
    guard end >= LMDBPages.headerBytes, end <= page.count else {
      throw BoltError(page: number, "too many elements")
    }
    count = (end - LMDBPages.headerBytes) / 2
  }

  func element(_ place: Int) throws(BoltError) -> Element {
    let offset = Int(page.u16(LMDBPages.headerBytes + 2 * place))
    guard offset >= LMDBPages.headerBytes, offset + 8 <= page.count else { throw outside }
    let flags = page.u16(offset + 4)
    let end = offset + 8 + Int(page.u16(offset + 6))
    guard end <= page.count else { throw outside }
    var number = UInt64(page.u16(offset)) | UInt64(page.u16(offset + 2)) << 16
    if !isLeaf { number |= UInt64(flags) << 32 }
    return Element(
      flags: isLeaf ? flags : 0, key: UnsafeRawBufferPointer(rebasing: page[(offset + 8)..<end]),
      number: number,
      valueOffset: end)
  }

  /// The bytes that the element takes in the page.
  func size(of element: Element) -> Int {
    let value: Int = !isLeaf ? 0 : element.flags & LMDBPages.largeFlag != 0 ? 8 : Int(element.number)
    return (8 + element.key.count + value + 1) & ~1
  }

  /// True if LMDB may write to a copy of the page: it has no other flags, and its free space is where the elements are not.
  func hasHeader(usedBytes: Int) -> Bool {
    let (lower, upper): (Int, Int) = (Int(page.u16(12)), Int(page.u16(14)))
    return page.u16(10) & ~LMDBPages.kinds == 0 && count > 0 && lower % 2 == 0 && lower <= upper
      && upper == page.count - usedBytes
  }

  /// A value of a leaf, and the pages that it has for itself.
  func value(of element: Element, _ pages: LMDBPages) throws(BoltError) -> (
    bytes: UnsafeRawBufferPointer, pages: Range<UInt64>
  ) {
    let count = Int(element.number)
    guard element.flags & LMDBPages.largeFlag != 0 else {
      guard count <= page.count - element.valueOffset else { throw outside }
      return (UnsafeRawBufferPointer(rebasing: page[element.valueOffset..<element.valueOffset + count]), 0..<0)
    }
    let first: UInt64 = try firstPage(of: element, pages)
    let start = Int(first) * pages.pageBytes
    let span = Int(pages.bytes.u32(start + 12))
    guard pages.bytes.u64(start) == first, pages.bytes.u16(start + 10) == LMDBPages.overflow,
      span <= pages.count - Int(first), count <= span * pages.pageBytes - LMDBPages.headerBytes
    else { throw BoltError(page: first, "not the pages of a large value") }
    let value = start + LMDBPages.headerBytes
    return (UnsafeRawBufferPointer(rebasing: pages.bytes[value..<value + count]), first..<first + UInt64(span))
  }

  /// Where a large value begins. That page is not touched.
  func firstPage(of element: Element, _ pages: LMDBPages) throws(BoltError) -> UInt64 {
    guard element.valueOffset + 8 <= page.count else { throw outside }
    let first = page.u64(element.valueOffset)
    guard first >= 2, first < UInt64(pages.count) else { throw BoltError(page: first, "outside the file") }
    return first
  }

  var outside: BoltError { BoltError(page: number, "an element outside the page") }
}

/// One walk over a tree, which counts its content.
struct LMDBWalk {
  typealias Visit = (_ flags: UInt16, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer)
    throws(BoltError) -> Bool

  private let pages: LMDBPages
  private let table: LMDBTable
  private var branches: UInt64 = 0
  private var leaves: UInt64 = 0
  private var overflows: UInt64 = 0
  private var entries: UInt64 = 0
  /// A scan in slices passes it from one walk to the next.
  var readAhead: ReadAhead = ReadAhead()

  init(_ pages: LMDBPages, _ table: LMDBTable) {
    self.pages = pages
    self.table = table
  }

  /// True after a complete walk if the counts match those of the table.
  var isComplete: Bool {
    branches == table.branchPages && leaves == table.leafPages && overflows == table.overflowPages
      && entries == table.entries
  }

  /// Visits the pairs behind `after` in order until `visit` returns false.
  mutating func run(after: Bytes?, _ visit: Visit) throws(BoltError) {
    if table.root == .max { return }
    readAhead.begin(RowTree(table, in: pages), after: after)
    _ = try descend(table.root, level: 1, after: after, visit)
  }

  private mutating func descend(
    _ number: UInt64, level: UInt16, after: Bytes?, _ visit: Visit
  ) throws(BoltError) -> Bool {
    let node = try LMDBNode(pages, number)
    guard node.isLeaf == (level == table.depth) else { throw BoltError(page: number, "at the wrong depth") }
    if node.isLeaf { leaves += 1 } else { branches += 1 }
    // A page that is its own descendant would be visited again and again.
    guard branches + leaves <= UInt64(pages.count) else { throw BoltError(page: number, "reached twice") }
    for place in 0..<node.count {
      let element = try node.element(place)
      if node.isLeaf {
        if isBehind(element.key, after) { continue }
        entries += 1
        let (value, own): (UnsafeRawBufferPointer, Range<UInt64>) = try node.value(of: element, pages)
        overflows += UInt64(own.count)
        readAhead.didVisit(element.key, value)
        if try !visit(element.flags, element.key, value) { return false }
      } else {
        if place + 1 < node.count, isBehind(try node.element(place + 1).key, after) { continue }
        if try !descend(element.number, level: level + 1, after: after, visit) { return false }
      }
    }
    return true
  }

  private func isBehind(_ key: UnsafeRawBufferPointer, _ after: Bytes?) -> Bool {
    guard let after else { return false }
    return after.withUnsafeBytes { compareBytes(key, $0) } <= 0
  }
}
