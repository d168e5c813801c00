import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdPlatform
import Glibc

/// A damaged store without the rows that its checksums blame.
final class LMDBSalvage: FrozenView {
  private let view: LMDBView
  private let droppedKeys: Set<Bytes>

  private init(_ view: LMDBView, without droppedKeys: Set<Bytes>) {
    self.view = view
    self.droppedKeys = droppedKeys
  }

  func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    view.scan(bucket, after: after) { bucket == .key && droppedKeys.contains(Bytes($0)) || visit($0, $1) }
  }

  /// Replaces the store at `path`. Throws, and changes nothing, if a table cannot be read to its end.
  static func run(path: String) throws(BackendError) -> Salvage {
    let environment: LMDBEnvironment = try LMDBEnvironment(path: path, unsafeNoSync: false)
    let view: LMDBView = try LMDBView(environment)
    let stored: StoreChecksums? = view.storedChecksums
    let found: StoreChecksums = view.computeChecksums()
    if let rule: String = environment.takeDamage() { throw .damaged(path: path, rule: rule) }
    var dropped: [Bytes] = []
    view.scan(.key) { key, record in
      let isBlamed: Bool =
        RevisionKey.decode(key).map { found.blames($0.revision, comparedWith: stored ?? found) } ?? true
      if isBlamed || !LMDBImage.isRow(key, record) { dropped.append(Bytes(key)) }
      return true
    }
    let copy: LMDBEnvironment = try LMDBFile.copy(
      LMDBSalvage(view, without: Set(dropped)), path: path, unsafeNoSync: false, unless: AtomicFlag())
    let original: String = try LMDBFile.keep(path, as: "damaged")
    try LMDBFile.replace(with: copy)
    // The old store stays locked until it is replaced.
    withExtendedLifetime(view) {}
    return Salvage(
      original: original,
      droppedRows: dropped.map { $0.withSpan(RevisionKey.decode)?.revision ?? Revision(main: 0) },
      unverifiedTables: Bucket.allCases.filter { stored?.agrees(with: found, in: $0) != true }.map(\.name))
  }
}
