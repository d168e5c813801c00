import Synchronization

/// Lets the conflicting updates of one client take turns, so that n of them need about 2n attempts instead of n².
///
/// This is only an optimization. The compare-and-swap keeps updates correct when they overlap.
final class UpdateQueue: Sendable {
  /// The updates of each key in order. The latch of the first one is open.
  private let queues: Mutex<[Etcd.Bytes: [Latch]]> = Mutex([:])

  func isContended(_ key: Etcd.Bytes) -> Bool { queues.withLock { $0[key] != nil } }

  /// Returns a latch that opens when it is this update's turn. Pass it to `leave` in any case.
  func join(_ key: Etcd.Bytes) -> Latch {
    let turn = Latch()
    change(key) { $0.append(turn) }
    return turn
  }

  /// May be called more than once.
  func leave(_ key: Etcd.Bytes, _ turn: Latch) { change(key) { $0.removeAll { $0 === turn } } }

  private func change(_ key: Etcd.Bytes, _ modify: (inout [Latch]) -> Void) {
    let first: Latch? = queues.withLock { queues in
      modify(&queues[key, default: []])
      if queues[key]?.isEmpty == true { queues[key] = nil }
      return queues[key]?.first
    }
    first?.open()
  }
}
