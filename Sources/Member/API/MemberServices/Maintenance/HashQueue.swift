import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// Computes HashKV hashes, a slice a turn and one after another: each slice is as much work as a turn can take.
package final class HashQueue {
  private struct Task {
    let computation: HashComputation
    let began: Instant
    /// A peer gets the hash of a damaged store, which differs from its own. A client gets an error.
    let isForClient: Bool
    let isCancelled: () -> Bool
    let done: (Result<KVHash, RPCStatus>) -> Void
  }

  package let ofCompactions: CompactionHashes
  private let checksCompactions: Bool
  private let store: Store
  private let membership: ClusterMembership
  private let loop: EventLoop
  private let metrics: Metrics
  /// Bounded by the calls that wait.
  private var tasks: [Task] = []

  package init(_ member: MemberContext) {
    store = member.stateMachine.store
    let (membership, isAsked): (ClusterMembership, Bool) = (
      member.stateMachine.membership, member.settings.compactHashCheck
    )
    ofCompactions = CompactionHashes(store: store, isEnabled: isAsked || membership.count > 1, log: member.log)
    checksCompactions = isAsked
    self.membership = membership
    loop = member.loop
    metrics = member.metrics
  }

  package var count: Int { tasks.count }

  /// Whether clients get the hashes of compactions, as from etcd 3.5 on. Replies to peers do not depend on it.
  private var tellsCompactions: Bool { checksCompactions || membership.isAtLeast(.v35) }

  /// The hash at a revision, 0 for the newest; that of a compaction is known if all of them are hashed. `done` may run at once,
  /// and does not run once `isCancelled` returns true.
  package func add(
    at revision: Int64, forClient: Bool = false, isCancelled: @escaping () -> Bool = { false },
    _ done: @escaping (Result<KVHash, RPCStatus>) -> Void
  ) {
    // A compaction at revision 0 is valid, but a client that asks for 0 means the newest revision.
    if !forClient || (tellsCompactions && revision > 0), var known = ofCompactions.hash(at: revision) {
      if known.includesDeletedRows {
        // Either value would make a peer of some release raise a false alarm. Clients get the value of Go etcd.
        guard forClient else { return done(.failure(.compacted)) }
        known.hash = known.contentHash ?? known.hash
      }
      return done(.success(known))
    }
    do throws(RPCStatus) {
      let computation: HashComputation = try HashComputation(
        store: store, revision: revision, allowsCompacted: membership.isAtLeast(.v36))
      tasks.append(
        Task(
          computation: computation, began: loop.now, isForClient: forClient, isCancelled: isCancelled,
          done: done))
    } catch { done(.failure(error)) }
  }

  /// Computes one slice.
  package func step() {
    guard let task = tasks.first else { return }
    if step(task) { tasks.removeFirst() }
    if tasks.first?.computation.isWaitingForDisk == false { loop.post {} }
  }

  /// Returns true once the task is over.
  private func step(_ task: Task) -> Bool {
    if task.isCancelled() { return true }
    do throws(RPCStatus) {
      let damagedReads: Int = store.damagedReads
      let result: KVHash? = try task.computation.step(budgetRows: Limits.Store.hashedRowsPerTurn)
      if task.isForClient { try store.requireIntactReads(since: damagedReads) }
      guard let hash: KVHash = result else { return false }
      metrics.hashAtRevision.observe(loop.now - task.began)
      task.done(.success(hash))
    } catch { task.done(.failure(error)) }
    return true
  }
}
