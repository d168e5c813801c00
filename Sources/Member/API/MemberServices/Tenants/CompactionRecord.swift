import EtcdBase
import EtcdMVCC
import EtcdWire

/// The revision at which a tenant has compacted, or 0 for a tenant that has not.
///
/// A record is an ordinary key without a value, such as `\0tenants/006/blue/@0000000000000000042`, so every release replicates it, and a
/// restore takes it back together with the store. The v2 tree would hide it from clients, but cannot be written from cluster version 3.6 on.
/// The revision is part of the name, so reading it needs no disk. If a prefix has several records, the highest counts.
struct CompactionRecord {
  private static let root: Bytes = [0] + "tenants/".bytes
  private static let lengthDigits: Int = 3
  private static let revisionDigits: Int = 19

  let key: Bytes
  let prefix: Bytes
  let revision: Int64

  /// Nil for any other key.
  init?(_ key: Bytes, _ row: Revision) {
    let prefix = Bytes(key.dropFirst(Self.root.count + Self.lengthDigits).dropLast(Self.revisionDigits + 1))
    guard Self.isValid(prefix: prefix), let named = Int64(String(utf8: key.suffix(Self.revisionDigits))),
      named >= 0,
      key == Self.key(prefix, named)
    else { return nil }
    // A record that names a revision after its own was copied from another cluster.
    (self.key, self.prefix, revision) = (key, prefix, named < row.main ? named : 0)
  }

  /// No tenant may reach the records.
  static func isValid(prefix: Bytes) -> Bool {
    (1...Limits.Ledger.prefixBytes).contains(prefix.count) && prefix[0] != 0
  }

  /// The length keeps the records of nested prefixes apart.
  private static func key(_ prefix: Bytes, _ revision: Int64) -> Bytes {
    var key = root
    key.append(digits: prefix.count, width: lengthDigits)
    key += prefix
    key.append(UInt8(ascii: "@"))
    return key + String(revision).leftPadded(to: revisionDigits, with: "0").utf8
  }

  // MARK: Reading

  /// Nil if the prefix has no record.
  static func revision(of prefix: Bytes, in store: Store) -> Int64? {
    read(KeyRange(key(prefix, 0), key(prefix, .max)), store).map(\.revision).max()
  }

  static func count(in store: Store) -> Int { store.count(below: root, RangeEnd.ofPrefix(root)) }

  /// Incomplete if there are more than `Limits.Ledger.prefixes`.
  static func all(in store: Store) -> [CompactionRecord] {
    read(KeyRange(root, RangeEnd.ofPrefix(root)), store)
  }

  private static func read(_ range: KeyRange, _ store: Store) -> [CompactionRecord] {
    var (rows, next): ([(key: Bytes, row: Revision)], Bytes?) = ([], range.key)
    while let start = next, rows.count < Limits.Ledger.prefixes {
      let slice = store.rows(in: KeyRange(start, range.rangeEnd), at: nil, count: Limits.Ledger.sliceRows)
      rows += slice.found
      next = slice.next
    }
    return rows.compactMap { CompactionRecord($0.key, $0.row) }
  }

  // MARK: Writing

  static func put(_ prefix: Bytes, _ revision: Int64) -> RequestOp {
    RequestOp(request: .requestPut(PutRequest(key: key(prefix, revision))))
  }

  var removal: RequestOp { RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: key))) }

  /// Replaces the lower records of a prefix, unless an equal or higher one was written after the revision `seen`.
  static func raise(_ prefix: Bytes, to revision: Int64, seen: Int64) -> TxnRequest {
    let new = key(prefix, revision)
    let lower = DeleteRangeRequest(key: key(prefix, 0), rangeEnd: new)
    return TxnRequest(
      compare: [
        Compare(
          result: .less, target: .mod, key: new, targetUnion: .modRevision(seen + 1),
          rangeEnd: key(prefix, .max))
      ],
      success: [RequestOp(request: .requestDeleteRange(lower)), put(prefix, revision)])
  }
}
