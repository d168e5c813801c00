import EtcdBackend
import EtcdBase
import EtcdChecksums

/// What the table `format` of an unchecked file says about one commit.
struct LMDBFormat {
  private let transaction: UInt64
  private(set) var hasVersion: Bool = false
  /// Nil if an earlier release wrote the commit.
  private(set) var checksums: StoreChecksums?
  private var seal: LMDBSeal?

  /// The consistent index with which the store was made from a bbolt image. Go etcd may apply an entry before its log has it.
  static let importedIndexKey: Bytes = "imported".bytes

  init(transaction: UInt64) { self.transaction = transaction }

  /// Call it with each pair of the table.
  mutating func read(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws(BoltError) {
    if key.elementsEqual("version".utf8) { hasVersion = true }
    if key.elementsEqual(LMDBSeal.key) { seal = LMDBSeal(value) }
    let record: CommitChecksums? = CommitChecksums(value.span)
    // A damaged record must not pass for that of an earlier commit, or the checksums would be computed anew.
    guard key.elementsEqual(CommitChecksums.key) == (record != nil), record?.transaction ?? 0 <= transaction
    else {
      throw BoltError(content: "its checksums are damaged")
    }
    if let record, record.transaction == transaction { checksums = record.sums }
  }

  /// For a commit of release 0.2.0, which has only the seal.
  func checkSeal(_ found: StoreChecksums) throws(BoltError) {
    guard checksums == nil, let seal, seal.transaction == transaction, seal.sum != found.sumOfTables else {
      return
    }
    throw BoltError(content: "a wrong checksum of leases, users, members, alarms and indexes")
  }
}
