import EtcdBase
import EtcdWire

// A follower that forms a quorum with its leader can commit without waiting for its acknowledgment to travel there and back.
//
// After each fsync, the leader reports its durable index in a MsgAppResp, which Go etcd ignores on a follower. The
// follower commits the lower of that index and its own durable one, if the entry there is of the current term.
//
// The entry is then committed in Raft's sense. Only this leader creates entries of its term, so both logs agree up to that entry. Both
// members stored it while they were in that term, and so neither votes for a candidate that lacks it. The leader makes no report while its log has
// an unapplied change of members, so the two are a quorum of the configuration that governs every reported entry.
//
// A write can now be acknowledged before the leader knows that it is committed. Everything that relies on the leader's knowledge must
// therefore cover the reported entries:
//
// - A read index is at least the reported index, whichever member or release asks. That covers linearizable reads and refusals, progress
//   requests, the confirmations of mirrors, and backup timestamps. The reader waits until it has applied that index. If the entry is never
//   committed, a new leader is elected, and the reader asks again.
// - The leader answers no lease query while any entry of its log, committed or not, is about to change that lease.
// - A new leader has every committed entry, and serves no read before it has committed an entry behind them.
//
// A report cannot be taken back, and reads wait until its entries are committed. The leader therefore reports only a short queue, which the
// owner expects to commit promptly. Leaving out a report is always safe, because a follower commits by itself only what was reported. The
// leader never reports just the head of a long queue: that would delay every read for as long as the overload lasts.
//
// For example, the leader has committed entry 7 and reports 8. A follower applies 8 and replies to its client, which then reads at the
// other follower. That read gets the index 8, although the first follower's acknowledgment is still on its way.

extension Node {
  /// On a leader: no member has committed an entry after this one.
  var commitBound: UInt64 { max(log.committed, reportedIndex) }

  /// Whether this member and one other are a majority of the voters.
  func formsQuorum(with member: UInt64) -> Bool {
    tracker.membership.voters.result { $0 == id || $0 == member ? true : nil } == .won
  }

  /// Call it on a leader whose durable index has risen.
  mutating func reportDurableIndex() {
    // A witness gets entries late, so reads would wait for a data member that may be down.
    guard log.stableIndex > commitBound, witness == 0, !refusesChanges, !tracker.membership.voters.isJoint
    else { return }
    for progress in tracker.members
    where progress.id != id && progress.state == .replicate && formsQuorum(with: progress.id) {
      reportedIndex = log.stableIndex
      // Unlike a follower's acknowledgment, it depends on no pending write.
      writes.released.append(
        RaftMessage(type: .appResp, to: progress.id, from: id, term: term, index: reportedIndex))
    }
  }

  mutating func handleDurableIndex(_ m: RaftMessage) {
    guard m.from == lead, !m.reject else { return }
    reportedIndex = max(reportedIndex, m.index)
    commitReportedEntries()
  }

  /// Call it on a follower whose durable index, or whose leader's, has risen.
  mutating func commitReportedEntries() {
    _ = log.commit(through: min(reportedIndex, log.stableIndex), ofTerm: term)
  }
}
