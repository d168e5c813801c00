import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// Spends additional messages to save round trips, but only where the network is slow. The measurements affect latency, never correctness.

/// What the owner has measured.
package struct ReplicaTimings {
  /// The network's round-trip time to another member; nil if it is not known, or the member is not connected.
  package var roundTrip: (MemberID) -> TimeSpan? = { _ in nil }
  /// The average duration of an fsync of the WAL.
  package var sync: TimeSpan = .zero
  /// When a commit last took much longer than the round trip, as it does if the followers' disks are slow.
  fileprivate var slowCommitAt: Instant?
}

extension Replica {
  func adaptToDistance(now: Instant) {
    let roundTrip: TimeSpan? = roundTripToQuorum.flatMap { $0 > Limits.RoundTrips.noise ? $0 : nil }
    reads.roundTrip = roundTrip
    if isLeader, let roundTrip, fitness.commit.ticks > ticks(in: roundTrip * 2) + 1 {
      timings.slowCommitAt = now
    }
    // If an fsync takes longer than the round trip, reads would lose more by waiting for the reported entries than writes gain.
    node.sharesCommits =
      isLeader && roundTrip.map { $0 > timings.sync } == true && releases.level >= .fifth
      && timings.slowCommitAt.map { now - $0 > Limits.Replica.slowCommitMemory } != false
  }

  /// The round trip to the leader, or from the leader to its nearest voter.
  private var roundTripToQuorum: TimeSpan? {
    guard isLeader else { return timings.roundTrip(MemberID(node.lead)) }
    return confState.voters.lazy.compactMap { self.timings.roundTrip(MemberID($0)) }.min()
  }
}
