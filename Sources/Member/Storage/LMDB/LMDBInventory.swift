import EtcdBase
import EtcdChecksums

/// What a store needs in memory to verify its reads, from an audit of its newest commit.
struct LMDBInventory {
  let rows: RowTable = RowTable()
  /// As stored, even if the content differs. Computed from the content only if the commit has none.
  let checksums: CommitChecksums
  /// Set if values are damaged: the number of rows that are refused, and the amount by which `checksums` exceeds the sums of `rows`.
  private(set) var suspects: (count: Int, excess: StoreChecksums)?

  /// Throws unless the store is intact, or its damage is confined to the values of rows that can be named.
  init(_ pages: LMDBPages, _ meta: LMDBMeta) throws(BoltError) {
    let content: LMDBAudit.Content = try LMDBAudit.read(pages, meta, into: rows)
    let expected: StoreChecksums = content.stored ?? content.found
    checksums = CommitChecksums(transaction: meta.transaction, sums: expected)
    guard let difference: String = content.found.difference(from: expected) else { return }
    let count: Int = rows.markSuspects { content.found.blames($0, comparedWith: expected) }
    guard count > 0, content.found.differsOnlyInValues(from: expected) else {
      throw BoltError(content: difference)
    }
    var excess: StoreChecksums = expected
    excess.subtract(content.found)
    suspects = (count, excess)
  }

  /// For an open store that nobody writes.
  static func take(_ environment: LMDBEnvironment) throws(BackendError) -> LMDBInventory {
    do throws(BoltError) {
      if let (reader, meta, fileBytes) = try environment.newestCommit() {
        defer { withExtendedLifetime(reader) {} }
        return try LMDBInventory(try reader.pages(of: meta.pageBytes, fileBytes: fileBytes), meta)
      }
    } catch { throw .damaged(path: environment.path, rule: error.description) }
    throw .engine(call: "read", path: environment.path, reason: "no commit can be read", isOutOfSpace: false)
  }
}
