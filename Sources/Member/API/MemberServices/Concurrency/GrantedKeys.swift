import EtcdBase
import EtcdWire

/// The keys of the latest Lock and Campaign calls that have succeeded at this member.
///
/// No call's cleanup can delete such a key, so its holder can call again without a write, as in Go etcd. A key that is missing here only
/// costs that write.
struct GrantedKeys {
  private var slots: [(created: Int64, hash: Int)] = Array(repeating: (0, 0), count: Limits.Lock.grantedKeys)

  mutating func insert(_ key: Bytes, created: Int64) {
    slots[Int(created) % slots.count] = (created, key.hashValue)
  }

  func contains(_ pair: KeyValue) -> Bool {
    slots[Int(pair.createRevision) % slots.count] == (pair.createRevision, pair.key.hashValue)
  }
}
