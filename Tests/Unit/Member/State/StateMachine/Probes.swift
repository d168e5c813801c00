import EtcdBase
import EtcdWire

@testable import EtcdMVCC
@testable import EtcdStateMachine

// Views of the state that only tests need.

extension Store {
  /// Number of readers that pin a revision now.
  var pinCount: Int { pins.count }

  func holds(_ compare: Compare) -> Bool { chosenBranch(of: TxnRequest(compare: [compare])).succeeded }
}

extension KeyIndex {
  /// The changes of the key from main revision `since` on, ascending.
  func revisions(_ key: UnsafeRawBufferPointer, since: Int64) -> [Revision] {
    find(key)?.revisions(since: since) ?? []
  }
}

extension KeyRecord {
  /// Revisions from main revision `since` on, ascending. Of several with one main revision, only the last. As etcd
  /// 3.4: mvcc/key_index.go, since.
  func revisions(since: Int64) -> [Revision] {
    var found: [Revision] = []
    func add(_ revision: Revision) {
      if revision.main < since { return }
      if found.last?.main == revision.main { found.removeLast() }
      found.append(revision)
    }
    if let block = head.pointee.history { KeyHistory(block).forEachRevision { revision, _ in add(revision) } }
    add(modified)
    return found
  }
}

extension MemberRecord {
  init?(json: Bytes) {
    guard let value = try? JSONValue(parsing: json) else { return nil }
    self.init(value)
  }
}
