/// What the leader knows of one member's log, and how it replicates to it.
///
/// As etcd 3.4: raft/tracker/progress.go.
package struct Progress: Equatable, Sendable {
  package enum State: Equatable, Sendable {
    /// The end of the member's log is unknown: one append at a time, to find it.
    case probe
    /// The member follows: appends are sent ahead of the acknowledgements, within the window.
    case replicate
    /// The member needs a snapshot: nothing else is sent until it has it or the transfer has failed.
    case snapshot
  }

  package let id: UInt64
  /// Last index known to be durable there. Invariant: match < next.
  package var match: UInt64
  /// First index to send next. In `replicate` it runs ahead of `match`.
  package var next: UInt64
  package var state = State.probe
  /// Index of the snapshot being sent, in state `snapshot`. Otherwise 0.
  package var pendingSnapshot: UInt64 = 0
  /// The member has replied since the last quorum check.
  package var isRecentlyActive = false
  /// In `probe`: an append was sent. The next one waits for its response or the next heartbeat's.
  package var isProbeSent = false
  package var inflights: Inflights
  package var isLearner: Bool
  /// Ticks without a message of the member. On a leader: without progress.
  package var silentTicks: Int = 0
  /// Ticks since the last message of any kind. A member that waits for a snapshot makes no progress, but still answers heartbeats.
  package var ticksSinceContact: Int = 0
  /// Set while the member is silent or catching up: it keeps up again when it has this index. Only in a cluster with a witness.
  package var catchUpIndex: UInt64?
  /// The member has answered a heartbeat of this leader, and has not reported that it is unfit.
  package var isFit: Bool = false

  package init(
    id: UInt64, match: UInt64 = 0, next: UInt64, inflightMessages: Int, isLearner: Bool = false,
    isRecentlyActive: Bool = false
  ) {
    self.id = id
    self.match = match
    self.next = next
    self.inflights = Inflights(size: inflightMessages)
    self.isLearner = isLearner
    self.isRecentlyActive = isRecentlyActive
  }

  /// True while no entries may be sent.
  package var isPaused: Bool {
    switch state {
    case .probe: isProbeSent
    case .replicate: inflights.isFull
    case .snapshot: true
    }
  }

  private mutating func enter(_ state: State) {
    isProbeSent = false
    pendingSnapshot = 0
    self.state = state
    inflights.reset()
  }

  /// Back to probing, after the pending snapshot if one was sent and not reported as failed.
  package mutating func becomeProbe() {
    let sent = state == .snapshot ? pendingSnapshot : 0
    enter(.probe)
    next = max(match + 1, sent + 1)
  }

  package mutating func becomeReplicate() {
    enter(.replicate)
    next = match + 1
  }

  package mutating func becomeSnapshot(at index: UInt64) {
    enter(.snapshot)
    pendingSnapshot = index
  }

  /// Handles an acknowledgement. False if nothing changed.
  package mutating func acknowledge(_ index: UInt64) -> Bool {
    let isNews = match < index
    if isNews {
      match = index
      isProbeSent = false
    }
    next = max(next, index + 1)
    return isNews
  }

  /// Handles a rejected append behind index `refused`. The logs cannot match above `hint`. False if the message is
  /// old and changes nothing.
  package mutating func refuse(_ refused: UInt64, hint: UInt64) -> Bool {
    if state == .replicate {
      if refused <= match { return false }
      next = match + 1
      return true
    }
    // Probes are sent one at a time, so a rejection of anything else is stale.
    if next &- 1 != refused { return false }
    // Not below the acknowledged index, whatever a late rejection says. As etcd 3.6. etcd 3.4 lacks this bound, which
    // costs it a round trip.
    next = max(match + 1, min(refused, hint &+ 1))
    isProbeSent = false
    return true
  }
}
