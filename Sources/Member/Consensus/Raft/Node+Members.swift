import EtcdBase
import EtcdWire

extension Node {
  /// Restores the membership from a stored state.
  mutating func restoreMembership(_ state: ConfState) {
    do {
      let outcome = try Changer.restore(
        state, inflightMessages: config.maxInflightMessages, lastIndex: log.lastIndex)
      let restored = install(outcome)
      invariant(restored.isEquivalent(to: state), "restored \(restored), stored \(state)")
    } catch {
      broken("unable to restore config \(state): \(error)")
    }
  }

  /// Applies a committed membership change and returns the new members. Every such entry must be passed here, in
  /// order, before `applied(through:)` reaches it. If the owner rejects the change, it passes node id 0, which
  /// changes nothing.
  package mutating func applyConfigChange(_ change: MemberChange) -> ConfState {
    let change = change.asV2
    let changer = Changer(tracker, lastIndex: log.lastIndex)
    do {
      if change.leavesJoint {
        // The log may hold two proposals to leave the joint state: the leader's and an operator's. Go's raft panics
        // at the second one. Here it changes nothing.
        if !tracker.membership.voters.isJoint { return tracker.membership.confState }
        return install(try changer.leaveJoint())
      }
      if let joint = change.entersJoint {
        return install(try changer.enterJoint(leavesByItself: joint.leavesByItself, change.changes))
      }
      return install(try changer.simple(change.changes))
    } catch {
      // Every member gets the same error, since the membership is the same everywhere at this entry.
      logger(.error, "\(hexID) cannot apply conf change, which changes nothing: \(error)")
      return tracker.membership.confState
    }
  }

  /// Installs the new membership. A leader then commits what a smaller quorum allows, and sends entries to new
  /// members.
  private mutating func install(_ outcome: Changer.Outcome) -> ConfState {
    tracker.membership = outcome.membership
    tracker.members = outcome.members
    logger(.info, "\(hexID) switched to configuration \(tracker.membership.described)")
    let state = tracker.membership.confState
    guard role == .leader, let place = tracker.place(of: id), !tracker.members[place].isLearner,
      !state.voters.isEmpty
    else { return state }
    if maybeCommit() {
      broadcastAppend()
    } else {
      for place in tracker.members.indices where tracker.members[place].id != id {
        sendAppend(at: place, evenIfEmpty: false)
      }
    }
    if transferee != 0 && tracker.place(of: transferee) == nil { transferee = 0 }
    return state
  }

  /// A leader proposes to leave a joint state that ends by itself, when its entry is applied.
  mutating func leaveJointIfDue(applied index: UInt64) {
    guard role == .leader, tracker.membership.leavesJointByItself, index >= pendingChangeIndex,
      index >= leaveIndex
    else { return }
    if append([Entry(type: .confChangeV2, data: ConfChangeV2().encoded())]) {
      leaveIndex = log.lastIndex
      logger(
        .info,
        "initiating automatic transition out of joint configuration \(tracker.membership.described)")
    } else {
      // Too much is uncommitted. Try again when more has been applied.
      pendingChangeIndex = log.lastIndex
    }
  }
}

extension MemberChange {
  /// The change in an entry. Nil if there is none, or if it cannot be decoded.
  package init?(_ entry: Entry) {
    let data = entry.data ?? []
    switch entry.type {
    case .confChange:
      guard let change = try? ConfChange(decoding: data) else { return nil }
      self = .single(change)
    case .confChangeV2:
      guard let change = try? ConfChangeV2(decoding: data) else { return nil }
      self = .several(change)
    default: return nil
    }
  }
}

extension ConfState {
  /// True if both name the same members, in any order.
  func isEquivalent(to other: ConfState) -> Bool {
    voters.sorted() == other.voters.sorted() && learners.sorted() == other.learners.sorted()
      && votersOutgoing.sorted() == other.votersOutgoing.sorted()
      && learnersNext.sorted() == other.learnersNext.sorted() && autoLeave == other.autoLeave
  }
}
