import EtcdBackend
import EtcdBase
import EtcdChecksums

/// Checks all of one commit that LMDB trusts without a check: headers, branch keys, counts and the list of free pages. It also computes the
/// checksums of the content. A bad page gives a `BoltError`, never a trap.
struct LMDBAudit {
  private typealias Slice = UnsafeRawBufferPointer
  private typealias Visit = (_ key: Slice, _ value: Slice) throws(BoltError) -> Void

  typealias RowVisit = (Revision, RowChecksum, _ record: UnsafeRawBufferPointer) -> Void

  /// One tree, and what its walk has found so far.
  private struct Tree {
    let table: LMDBTable
    var pairFlags: UInt16 = 0
    /// The keys are numbers in the machine's byte order.
    var isNumbered: Bool = false
    var pages: (branches: UInt64, leaves: UInt64, overflows: UInt64) = (0, 0, 0)
    var entries: UInt64 = 0
    var lastKey: Slice?
    /// The key of a branch, which the next pair must not be below.
    var separator: Slice?

    func isOrdered(_ a: Slice, _ b: Slice, strictly: Bool) -> Bool {
      guard isNumbered else { return compareBytes(a, b) < (strictly ? 0 : 1) }
      return a.count == 8 && b.count == 8 && (strictly ? a.u64(0) < b.u64(0) : a.u64(0) <= b.u64(0))
    }
  }

  private let pages: LMDBPages
  private let meta: LMDBMeta
  /// One bit for each page that is in a tree or free.
  private var claimed: [UInt64]
  private var readAhead: ReadAhead = ReadAhead()

  /// The checksums of a commit whose structure is intact.
  struct Content {
    /// Computed from the file.
    var found: StoreChecksums = StoreChecksums()
    /// Nil if an earlier release wrote the commit.
    var stored: StoreChecksums?
    /// Nil in a new file.
    var rows: LMDBTable?
  }

  private init(_ pages: LMDBPages, _ meta: LMDBMeta) {
    (self.pages, self.meta) = (pages, meta)
    claimed = [UInt64](repeating: 0, count: Int(meta.lastPage / 64) + 1)
  }

  /// - Parameter head: at least the two meta pages.
  static func newestMeta(in head: UnsafeRawBufferPointer) throws(BoltError) -> LMDBMeta {
    let both: [LMDBMeta] = LMDBMeta.newestFirst(in: head)
    guard both.count == 2, both[0].pageBytes == both[1].pageBytes,
      both[0].transaction - both[1].transaction <= 1, both[0].isInItsPlace
    else { throw BoltError(page: 0, "the two meta pages do not fit together") }
    return both[0]
  }

  /// Throws if the structure is damaged, or the content does not match the commit's checksums.
  @discardableResult
  static func check(_ pages: LMDBPages, _ meta: LMDBMeta, _ visitRow: RowVisit = { _, _, _ in })
    throws(BoltError) -> Content
  {
    let content: Content = try read(pages, meta, visitRow)
    if let difference: String = content.stored.flatMap(content.found.difference) {
      throw BoltError(content: difference)
    }
    return content
  }

  /// Throws if the structure is damaged.
  static func read(_ pages: LMDBPages, _ meta: LMDBMeta, _ visitRow: RowVisit) throws(BoltError) -> Content {
    try read(pages, meta, readsRows: true, visitRow)
  }

  /// The same without the table of rows, which has nearly all pages of a large store.
  static func readWithoutRows(_ pages: LMDBPages, _ meta: LMDBMeta) throws(BoltError) -> Content {
    try read(pages, meta, readsRows: false) { _, _, _ in }
  }

  private static func read(_ pages: LMDBPages, _ meta: LMDBMeta, readsRows: Bool, _ visitRow: RowVisit)
    throws(BoltError) -> Content
  {
    // Free pages at the end may never have been written. The list of free pages needs eight bytes for each.
    guard meta.lastPage >= 1, meta.lastPage < UInt64(pages.bytes.count / 8) else { throw beyondTheEnd }
    var audit: LMDBAudit = LMDBAudit(pages, meta)
    var content: Content = try audit.checkSmallTables()
    if readsRows, let rows: LMDBTable = content.rows {
      try audit.checkRows(Tree(table: rows), visitRow, &content)
    }
    try audit.checkFreePages()
    guard meta.lastPage < pages.count || audit.isClaimed(meta.lastPage) else { throw beyondTheEnd }
    return content
  }

  private static var beyondTheEnd: BoltError { BoltError(page: 0, "the last page is outside the file") }

  private mutating func checkSmallTables() throws(BoltError) -> Content {
    var tables: [Bytes: LMDBTable] = [:]
    try walk(Tree(table: meta.tables, pairFlags: LMDBPages.tableFlag)) {
      [meta] (name, value) throws(BoltError) in
      guard let table: LMDBTable = LMDBTable(value) else { throw BoltError(page: meta.tables.root, "no table") }
      tables[Bytes(name)] = table
    }
    // The first commit of a store makes all tables.
    guard meta.transaction > 0 else { return Content() }
    func tree(_ name: String) throws(BoltError) -> Tree {
      guard let table: LMDBTable = tables[name.bytes] else { throw BoltError(page: 0, "no table \(name)") }
      return Tree(table: table)
    }
    let format: LMDBFormat = try readFormat(tree(LMDBSeal.table))
    var content: Content = Content(stored: format.checksums)
    for bucket in Bucket.allCases where bucket != .key {
      try walk(tree(bucket.name)) { content.found.add(StoreChecksums.term($0, $1), to: bucket) }
    }
    try walk(tree(LongKey.table)) { content.found.add(StoreChecksums.term($0, $1), to: LongKey.bucket(of: $0)) }
    try format.checkSeal(content.found)
    content.rows = try tree(Bucket.key.name).table
    return content
  }

  private mutating func readFormat(_ tree: Tree) throws(BoltError) -> LMDBFormat {
    var format: LMDBFormat = LMDBFormat(transaction: meta.transaction)
    try walk(tree) { (key, value) throws(BoltError) in try format.read(key, value) }
    guard format.hasVersion else { throw BoltError(page: 0, "the store has no version") }
    return format
  }

  private mutating func checkRows(_ tree: Tree, _ visitRow: RowVisit, _ content: inout Content)
    throws(BoltError)
  {
    let hasChecksums: Bool = content.stored != nil
    try walk(tree) { (key, record) throws(BoltError) in
      // Without checksums, a row's own revision is all that shows a misplaced one. A mirror's copied rows have no revision.
      guard let (revision, isTombstone) = RevisionKey.decode(key),
        hasChecksums || revision.main == 0 || LMDBImage.isRow(key, record)
      else { throw BoltError(page: tree.table.root, "a row of another revision") }
      let checksum: RowChecksum = RowChecksum(record, isTombstone: isTombstone)
      content.found.add(checksum, at: revision)
      visitRow(revision, checksum, record)
    }
  }

  private mutating func checkFreePages() throws(BoltError) {
    var lists: [Slice] = []
    try walk(Tree(table: meta.free, isNumbered: true)) { (_, list) throws(BoltError) in lists.append(list) }
    for list in lists {
      guard list.count >= 8, list.u64(0) < list.count / 8 else {
        throw BoltError(page: meta.free.root, "a list of free pages is too long")
      }
      for place in 0..<Int(list.u64(0)) { try claim(list.u64(8 + 8 * place)) }
    }
  }

  private func isClaimed(_ page: UInt64) -> Bool { claimed[Int(page / 64)] >> (page % 64) & 1 != 0 }

  private mutating func claim(_ page: UInt64) throws(BoltError) {
    guard page >= 2, page <= meta.lastPage else { throw BoltError(page: page, "outside the file") }
    if isClaimed(page) { throw BoltError(page: page, "used twice") }
    claimed[Int(page / 64)] |= 1 << (page % 64)
  }

  private mutating func walk(_ tree: Tree, _ visit: Visit) throws(BoltError) {
    var tree: Tree = tree
    let table: LMDBTable = tree.table
    if table.root != .max {
      // The read-ahead cannot search among numbered keys.
      readAhead.begin(tree.isNumbered ? nil : RowTree(table, in: pages), after: nil)
      try descend(table.root, level: 1, &tree, visit)
      readAhead.end()
    }
    guard tree.pages == (table.branchPages, table.leafPages, table.overflowPages),
      tree.entries == table.entries,
      table.flags & LMDBTable.orderFlags == (tree.isNumbered ? LMDBTable.numberedFlag : 0),
      table.root != .max || table.depth == 0
    else { throw BoltError(page: table.root == .max ? 0 : table.root, "a table does not match its pages") }
  }

  private mutating func descend(_ number: UInt64, level: UInt16, _ tree: inout Tree, _ visit: Visit)
    throws(BoltError)
  {
    try claim(number)
    let node: LMDBNode = try LMDBNode(pages, number)
    guard level <= tree.table.depth, node.isLeaf == (level == tree.table.depth) else {
      throw BoltError(page: number, "at the wrong depth")
    }
    if node.isLeaf { tree.pages.leaves += 1 } else { tree.pages.branches += 1 }
    var usedBytes: Int = 0
    for place in 0..<node.count {
      let element: LMDBNode.Element = try node.element(place)
      usedBytes += node.size(of: element)
      if node.isLeaf {
        let value: Slice = try value(of: element, in: node, &tree)
        try visit(element.key, value)
        readAhead.didVisit(element.key, value)
        continue
      }
      if place > 0 {
        guard let last: Slice = tree.lastKey, tree.isOrdered(last, element.key, strictly: true) else {
          throw BoltError(page: number, "a key of a branch is out of order")
        }
        tree.separator = element.key
      }
      try descend(element.number, level: level + 1, &tree, visit)
    }
    guard node.hasHeader(usedBytes: usedBytes) else { throw BoltError(page: number, "a wrong header") }
  }

  private mutating func value(of element: LMDBNode.Element, in node: LMDBNode, _ tree: inout Tree)
    throws(BoltError) -> Slice
  {
    guard tree.lastKey.map({ tree.isOrdered($0, element.key, strictly: true) }) ?? true,
      tree.separator.map({ tree.isOrdered($0, element.key, strictly: false) }) ?? true
    else { throw BoltError(page: node.number, "keys out of order") }
    guard element.flags & ~LMDBPages.largeFlag == tree.pairFlags else {
      throw BoltError(page: node.number, "a pair with wrong flags")
    }
    (tree.lastKey, tree.separator) = (element.key, nil)
    tree.entries += 1
    let (value, own): (Slice, Range<UInt64>) = try node.value(of: element, pages)
    for page in own { try claim(page) }
    tree.pages.overflows += UInt64(own.count)
    return value
  }
}
