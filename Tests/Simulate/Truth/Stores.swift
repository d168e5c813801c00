import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// Checks of the members' stores, which find damage before a client reads it.
extension Truth {
  /// Call it when a member has opened or received a store.
  func check(_ store: Store, of host: MemberHost) {
    for revision in max(1, store.compactRevision, store.currentRevision - 30)...store.currentRevision {
      let found = try? store.range(RangeRequest(key: [0], rangeEnd: [0], revision: revision)).kvs
      expect(
        found == pairs(atRevision: revision), "the store of \(host.name) has wrong keys at revision \(revision)"
      )
    }
  }
}

extension MemberHost {
  /// The rows that all data members must have in common once they are idle.
  var replicatedRows: Set<String> {
    var rows: Set<String> = []
    let local = [MetaKey.consistentIndex, MetaKey.term, MetaKey.storageVersion].map(\.bytes)
    for bucket in Bucket.allCases {
      replica?.stateMachine.backend.frozenView().scan(bucket) { key, value in
        // Each member salts a password by itself if the entry has it as plain text, as in Go etcd 3.4.
        let content =
          bucket == .authUsers ? (try? AuthUser(decoding: value.span))?.roles.description : hex(Bytes(value))
        if !local.contains(Bytes(key)) { rows.insert("\(bucket) \(hex(Bytes(key))): \(content ?? "")") }
        return true
      }
    }
    return rows
  }
}
