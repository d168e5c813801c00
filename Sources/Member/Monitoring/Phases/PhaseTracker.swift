import EtcdBase
import EtcdDiagnosis
import EtcdPlatform
import Synchronization

/// The phase of this process, and the progress of a store that it is receiving. Any thread may use it, because the main thread blocks while
/// it opens the data.
package final class PhaseTracker: Sendable {
  private struct State {
    var phase: MemberStatus.Phase = .starting
    var since: Instant = PhaseTracker.clock
    var activity: String?
    var transfer: (progress: TransferProgress, at: Instant)?
  }

  private let name: String
  private let isWitness: Bool
  private let began: Instant = PhaseTracker.clock
  private let state: Mutex<State> = Mutex(State())

  package init(name: String = "", isWitness: Bool = false) { (self.name, self.isWitness) = (name, isWitness) }

  private static var clock: Instant { System.now }

  /// What is left of `Limits.Server.quietStartTime`.
  package var remainingQuietTime: TimeSpan { max(.zero, began + Limits.Server.quietStartTime - Self.clock) }

  /// - Parameter activity: anybody can read it, so it must not contain a secret such as a discovery URL.
  package func enter(_ phase: MemberStatus.Phase, _ activity: String?) {
    state.withLock {
      if $0.phase != phase { $0.since = Self.clock }
      ($0.phase, $0.activity) = (phase, activity)
    }
  }

  /// Enters a phase for the duration of `work`.
  package func during<Value, Failure>(
    _ phase: MemberStatus.Phase, _ activity: String, _ work: () throws(Failure) -> Value
  ) throws(Failure) -> Value {
    let former = state.withLock { $0 }
    enter(phase, activity)
    defer { enter(former.phase, former.activity) }
    return try work()
  }

  package func beginTransfer(totalBytes: Int64?) {
    var progress = TransferProgress()
    progress.totalBytes = totalBytes
    state.withLock { $0.transfer = (progress, Self.clock) }
  }

  package func received(bytes: Int) {
    state.withLock {
      $0.transfer?.progress.receivedBytes += Int64(bytes)
      $0.transfer?.at = Self.clock
    }
  }

  package func endTransfer() { state.withLock { $0.transfer = nil } }
  package var hasTransfer: Bool { state.withLock { $0.transfer != nil } }

  /// Adds the facts of the process to those of its replica.
  ///
  /// Without a replica, the status has no member ID.
  package func status(of replica: MemberStatus = MemberStatus()) -> MemberStatus {
    let (state, now) = (state.withLock { $0 }, Self.clock)
    var status = replica
    (status.name, status.version, status.release) = (name, etcdVersion, projectVersion)
    status.isWitness = replica.isWitness || isWitness
    status.clock = TimeSpan(nanoseconds: System.wallNanoseconds)
    (status.phase, status.phaseAge, status.activity) = (state.phase, now - state.since, state.activity)
    status.transfer = state.transfer?.progress
    status.transfer?.age = state.transfer.map { now - $0.at }
    return status
  }
}
