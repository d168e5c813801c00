import EtcdMVCC
import EtcdStateMachine

extension StateMachine {
  /// A hash of the current v3 keys, leases and users, whichever tool has restored them. It reads every value. Nil if one is damaged.
  package func contentHash() -> UInt64? { store.currentPairsHash().map { $0 &+ lessor.digest &+ auth.digest } }
}
