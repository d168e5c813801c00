import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// Spends additional messages to save round trips, but only where the network is slow. The measurements affect latency, never correctness.

/// What the owner and the replica have measured.
package struct ReplicaTimings {
  /// The network's round-trip time to another member; nil if it is not known, or the member is not connected.
  package var roundTrip: (MemberID) -> TimeSpan? = { _ in nil }
  /// The longest time from the append of an entry to its commit that counts as prompt. Nil if followers must not commit by themselves.
  fileprivate var promptCommitTime: TimeSpan?
  /// The entry whose commit is being timed, and the size of the queue that it ended.
  fileprivate var timedCommit: (index: UInt64, bytes: Int, since: Instant)?
}

extension Replica {
  func adaptToDistance() {
    let roundTrip: TimeSpan? = roundTripToQuorum.flatMap { $0 > Limits.RoundTrips.noise ? $0 : nil }
    reads.roundTrip = roundTrip
    timings.promptCommitTime =
      releases.allRunSwift ? roundTrip.map { $0 * Limits.Replica.promptCommitRoundTrips } : nil
  }

  /// Bounds the entries that followers may commit by themselves, because reads wait for those. The leader times one commit after another.
  /// After a prompt one, it reports a queue of about the same size. Once an entry is too old, it reports nothing until a later one has
  /// committed promptly, whether the cause is a slow disk or a narrow link.
  func limitReports(now: Instant) {
    guard let promptTime = timings.promptCommitTime, isLeader else {
      node.reportableBytes = 0
      timings.timedCommit = nil
      return
    }
    if let timed = timings.timedCommit {
      let isCommitted: Bool = timed.index <= node.log.committed
      if now - timed.since > promptTime {
        node.reportableBytes = 0
      } else if isCommitted {
        node.reportableBytes = min(timed.bytes + Limits.Replica.untimedReportBytes, Limits.Replica.reportBytes)
      }
      if isCommitted { timings.timedCommit = nil }
    }
    if timings.timedCommit == nil, node.log.lastIndex > node.log.committed {
      timings.timedCommit = (node.log.lastIndex, node.uncommittedBytes, now)
    }
  }

  /// The round trip to the leader, or from the leader to its nearest voter.
  private var roundTripToQuorum: TimeSpan? {
    guard isLeader else { return timings.roundTrip(MemberID(node.lead)) }
    return confState.voters.lazy.compactMap { self.timings.roundTrip(MemberID($0)) }.min()
  }
}
