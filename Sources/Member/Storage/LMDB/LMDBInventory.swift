import EtcdBackend
import EtcdBase
import EtcdChecksums
import Glibc

/// What a store needs in memory to verify its reads, from its row index or from an audit of its newest commit.
struct LMDBInventory {
  let rows: RowTable
  /// As stored, even if the content differs. Computed from the content only if the commit has none.
  let checksums: CommitChecksums
  /// Set if values are damaged: the number of rows that are refused, and the amount by which `checksums` exceeds the sums of `rows`.
  private(set) var suspects: (count: Int, excess: StoreChecksums)?
  /// The row index, if it now lists exactly the rows of the commit.
  private(set) var index: (path: String, extent: RowIndexWriter.Extent)?
  /// True if the rows come from the index, so that their values were not verified.
  private(set) var hasSkippedValues: Bool = false

  /// Throws unless the store is intact, or its damage is confined to the values of rows that can be named. With a usable row index, damage
  /// in the table of rows is found only later, by a read or a scrub.
  ///
  /// - Parameters:
  ///   - indexPath: read, completed or written anew. The caller must hold the store's lock.
  ///   - indexedBytes: a smaller file gets no new index.
  init(_ pages: LMDBPages, _ meta: LMDBMeta, indexPath: String, indexedBytes: Int64) throws(BoltError) {
    if let index: RowIndex = RowIndex(path: indexPath),
      let indexed = try Self(index, at: indexPath, pages, meta)
    {
      self = indexed
      return
    }
    unlink(indexPath)
    let writer: RowIndexWriter? = pages.bytes.count >= indexedBytes ? RowIndexWriter(creating: indexPath) : nil
    // Every start reads all of such a small store, which nearly always fits into memory.
    if writer == nil { pages.preload() }
    var isIntact: Bool = false
    defer { if !isIntact { writer?.discard() } }
    let rows: RowTable = RowTable()
    let content: LMDBAudit.Content = try LMDBAudit.read(pages, meta) { revision, checksum, record in
      rows.append(checksum, at: revision)
      writer?.add(revision, checksum, record)
    }
    let expected: StoreChecksums = content.stored ?? content.found
    self.rows = rows
    checksums = CommitChecksums(transaction: meta.transaction, sums: expected)
    guard let difference: String = content.found.difference(from: expected) else {
      isIntact = true
      if let writer, writer.finish() { index = (indexPath, writer.extent) }
      return
    }
    let count: Int = rows.markSuspects { content.found.blames($0, comparedWith: expected) }
    guard count > 0, content.found.differsOnlyInValues(from: expected) else {
      throw BoltError(content: difference)
    }
    var excess: StoreChecksums = expected
    excess.subtract(content.found)
    suspects = (count, excess)
  }

  /// Nil if the index does not match the store. Throws if anything outside the table of rows is damaged.
  private init?(_ index: RowIndex, at path: String, _ pages: LMDBPages, _ meta: LMDBMeta) throws(BoltError) {
    let content: LMDBAudit.Content = try LMDBAudit.readWithoutRows(pages, meta)
    guard let expected: StoreChecksums = content.stored, let table: LMDBTable = content.rows else { return nil }
    var replay: IndexReplay = IndexReplay(sums: content.found)
    guard replay.run(index, until: expected) else { return nil }
    let writer: RowIndexWriter = RowIndexWriter(continuing: path, replay.extent)
    guard (try? replay.addNewerRows(pages, table, to: writer)) != nil, replay.sums == expected else {
      return nil
    }
    rows = replay.rows
    checksums = CommitChecksums(transaction: meta.transaction, sums: expected)
    hasSkippedValues = true
    if writer.finish() { self.index = (path, writer.extent) }
  }

  /// For an open store that nobody writes.
  static func take(_ environment: LMDBEnvironment) throws(BackendError) -> LMDBInventory {
    do throws(BoltError) {
      if let (reader, meta, fileBytes) = try environment.newestCommit() {
        defer { withExtendedLifetime(reader) {} }
        return try LMDBInventory(
          try reader.pages(of: meta.pageBytes, fileBytes: fileBytes), meta, indexPath: environment.indexPath,
          indexedBytes: environment.indexedBytes)
      }
    } catch { throw .damaged(path: environment.path, rule: error.description) }
    throw .engine(call: "read", path: environment.path, reason: "no commit can be read", isOutOfSpace: false)
  }
}

/// The rows that the blocks of a row index add up to.
private struct IndexReplay {
  let rows: RowTable = RowTable()
  var sums: StoreChecksums
  private(set) var extent: RowIndexWriter.Extent = RowIndexWriter.Extent()
  private var last: Revision?

  init(sums: StoreChecksums) { self.sums = sums }

  /// Applies the blocks. The last one is left out if the others match already, because its commit did not happen then. False if a block
  /// makes no sense.
  mutating func run(_ index: RowIndex, until expected: StoreChecksums) -> Bool {
    var held: (content: RowIndex.Slice, end: Int)?
    var isValid: Bool = true
    index.forEachBlock { content, end in
      if let (content, end) = exchange(&held, with: (content, end)) { isValid = apply(content, endingAt: end) }
      return isValid
    }
    guard isValid, sums != expected, let (content, end) = held else { return isValid }
    return withExtendedLifetime(index) { apply(content, endingAt: end) }
  }

  private mutating func apply(_ content: RowIndex.Slice, endingAt end: Int) -> Bool {
    extent.bytes = end
    return RowIndex.read(content) { revision in
      extent.entries += 1
      if let checksum: RowChecksum = rows.remove(at: revision) { sums.subtract(checksum, at: revision) }
    } appended: { revision, checksum, _ in
      extent.entries += 1
      return add(revision, checksum)
    }
  }

  private mutating func add(_ revision: Revision, _ checksum: RowChecksum) -> Bool {
    guard last.map({ $0 < revision }) ?? true else { return false }
    last = revision
    rows.append(checksum, at: revision)
    sums.add(checksum, at: revision)
    return true
  }

  /// Reads the rows at the end of the store that the index lacks.
  mutating func addNewerRows(_ pages: LMDBPages, _ table: LMDBTable, to writer: RowIndexWriter)
    throws(BoltError)
  {
    var walk: LMDBWalk = LMDBWalk(pages, table)
    try walk.run(after: last.map { RevisionKey.encode($0, isTombstone: true) }) { _, key, record in
      guard let (revision, isTombstone) = RevisionKey.decode(key) else { return false }
      let checksum: RowChecksum = RowChecksum(record, isTombstone: isTombstone)
      writer.add(revision, checksum, record)
      return add(revision, checksum)
    }
  }
}
