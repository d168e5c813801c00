import EtcdBase
import EtcdWire

/// Checks that a lock or a leadership has one holder, and is held until it is released or its lease ends.
final class LockTruth {
  /// The leases of the keys that clients hold.
  private var held: [Bytes: Int64] = [:]

  /// - Parameter key: as the members store it.
  func acquired(_ key: Bytes, lease: Int64, by attempt: Attempt) {
    let prefix = key.prefix(through: key.lastIndex(of: UInt8(ascii: "/")) ?? 0)
    let window = truth.window(of: attempt)
    expect(
      truth.explains(window) {
        $0.pairs.filter { $0.key.starts(with: prefix) }.min { $0.createRevision < $1.createRevision }?.key
          == key
      },
      "\(attempt) gets a lock, but its key \(String(utf8: key)) is not the oldest in \(truth.describe(window))")
    counts.add("locks")
    held[key] = lease
    if truth.state.pair(key) == nil { checkLoss(of: key) }
  }

  /// Call it before the holder sends a request that releases the lock.
  func release(_ key: Bytes) { held[key] = nil }

  func changed(_ event: KVEvent) {
    if event.type == .delete, let key = event.kv?.key { checkLoss(of: key) }
  }

  private func checkLoss(of key: Bytes) {
    guard let lease = held.removeValue(forKey: key) else { return }
    expect(
      truth.state.leases[lease] == nil,
      "the key \(String(utf8: key)) was deleted while its client held the lock")
  }
}
