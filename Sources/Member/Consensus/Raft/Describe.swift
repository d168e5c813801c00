import EtcdWire

// Texts for logs, exactly as Go's raft writes them (raft/util.go and the formatting of Go values), so
// that its scripts and an operator's searches keep working.

extension UInt64 {
  /// Lower-case hex, as ids are written.
  var hex: String { String(self, radix: 16) }
}

extension Role {
  package var name: String {
    switch self {
    case .follower: "StateFollower"
    case .candidate: "StateCandidate"
    case .leader: "StateLeader"
    case .preCandidate: "StatePreCandidate"
    }
  }
}

extension MessageType {
  package var name: String {
    switch self {
    case .hup: "MsgHup"
    case .beat: "MsgBeat"
    case .prop: "MsgProp"
    case .app: "MsgApp"
    case .appResp: "MsgAppResp"
    case .vote: "MsgVote"
    case .voteResp: "MsgVoteResp"
    case .snap: "MsgSnap"
    case .heartbeat: "MsgHeartbeat"
    case .heartbeatResp: "MsgHeartbeatResp"
    case .unreachable: "MsgUnreachable"
    case .snapStatus: "MsgSnapStatus"
    case .checkQuorum: "MsgCheckQuorum"
    case .transferLeader: "MsgTransferLeader"
    case .timeoutNow: "MsgTimeoutNow"
    case .readIndex: "MsgReadIndex"
    case .readIndexResp: "MsgReadIndexResp"
    case .preVote: "MsgPreVote"
    case .preVoteResp: "MsgPreVoteResp"
    case .unrecognized(let number): "\(number)"
    }
  }

  /// A member sends these to itself only.
  package var isLocal: Bool {
    switch self {
    case .hup, .beat, .unreachable, .snapStatus, .checkQuorum: true
    default: false
    }
  }

  package var isResponse: Bool {
    switch self {
    case .appResp, .voteResp, .heartbeatResp, .unreachable, .preVoteResp: true
    default: false
    }
  }

  /// The type of the response to this vote request.
  var voteResponse: MessageType { self == .preVote ? .preVoteResp : .voteResp }
}

extension ConfChangeType {
  fileprivate var name: String {
    switch self {
    case .addNode: "ConfChangeAddNode"
    case .removeNode: "ConfChangeRemoveNode"
    case .updateNode: "ConfChangeUpdateNode"
    case .addLearnerNode: "ConfChangeAddLearnerNode"
    case .unrecognized(let number): "\(number)"
    }
  }
}

extension Majority: CustomStringConvertible {
  package var description: String { "(\(ids.map { "\($0)" }.joined(separator: " ")))" }
}

extension JointQuorum: CustomStringConvertible {
  package var description: String { isJoint ? "\(incoming)&&\(outgoing)" : "\(incoming)" }
}

extension Membership {
  package var described: String {
    var text = "voters=\(voters)"
    if !learners.isEmpty { text += " learners=\(learners)" }
    if !learnersNext.isEmpty { text += " learners_next=\(learnersNext)" }
    if leavesJointByItself { text += " autoleave" }
    return text
  }
}

extension Progress.State {
  package var name: String {
    switch self {
    case .probe: "StateProbe"
    case .replicate: "StateReplicate"
    case .snapshot: "StateSnapshot"
    }
  }
}

extension Progress: CustomStringConvertible {
  package var description: String {
    var text: String = "\(state.name) match=\(match) next=\(next)"
    if isLearner { text += " learner" }
    if isPaused { text += " paused" }
    if pendingSnapshot > 0 { text += " pendingSnap=\(pendingSnapshot)" }
    if !isRecentlyActive { text += " inactive" }
    if inflights.count > 0 {
      text += " inflight=\(inflights.count)"
      if inflights.isFull { text += "[full]" }
    }
    return text
  }
}

extension MemberChange {
  /// As Go prints the value.
  var described: String {
    switch self {
    case .single(let change):
      "{\(change.id) \(change.type.name) \(change.nodeID) \(goList(change.context ?? [])) []}"
    case .several(let change):
      "{\(change.transition.name) \(goList(change.changes.map { "{\($0.type.name) \($0.nodeID) []}" })) "
        + "\(goList(change.context ?? [])) []}"
    }
  }
}

extension ConfChangeTransition {
  fileprivate var name: String {
    switch self {
    case .auto: "ConfChangeTransitionAuto"
    case .jointImplicit: "ConfChangeTransitionJointImplicit"
    case .jointExplicit: "ConfChangeTransitionJointExplicit"
    case .unrecognized(let number): "\(number)"
    }
  }
}

extension ConfState {
  var goValue: String {
    "{\(goList(voters)) \(goList(learners)) \(goList(votersOutgoing)) "
      + "\(goList(learnersNext)) \(autoLeave) []}"
  }
}

/// A Go slice, as `%v` prints it.
func goList(_ elements: [some CustomStringConvertible]) -> String {
  "[" + elements.map(\.description).joined(separator: " ") + "]"
}
