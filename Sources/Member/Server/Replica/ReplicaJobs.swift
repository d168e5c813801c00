import EtcdEvent
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine

/// The deferred work of a replica: writing the rows of large deletions, and checking the deadlines of leases.
struct ReplicaJobs {
  private let replica: Replica
  private let deletions: DeferredWork
  private let expiry: DeferredWork

  init(_ replica: Replica, loop: EventLoop) {
    self.replica = replica
    deletions = DeferredWork(loop) {
      guard replica.stateMachine.store.isDeleting, !replica.isStopped else { return false }
      if replica.continueDeletions() { return true }
      // Commits, snapshots, compactions and watchers wait for the last row, and continue in the next turn.
      if !replica.stateMachine.store.isDeleting { loop.post {} }
      return false
    }
    expiry = DeferredWork(loop) { replica.continueExpiry(now: loop.now) }
  }

  /// Wakes the jobs that have work. Call it in each turn, after the entries are applied.
  func resume() {
    if replica.stateMachine.store.isDeleting { deletions.wake() }
    if replica.hasDueLeases { expiry.wake() }
  }
}
