import EtcdBase
import EtcdWire

@testable import EtcdRaft

// Values as the scripts of Go's raft print them (raft/util.go).

extension EntryType {
  var name: String {
    switch self {
    case .normal: "EntryNormal"
    case .confChange: "EntryConfChange"
    case .confChangeV2: "EntryConfChangeV2"
    case .unrecognized(let number): "\(number)"
    }
  }
}

extension ConfChangeType {
  fileprivate var abbreviation: String {
    switch self {
    case .addNode: "v"
    case .removeNode: "r"
    case .updateNode: "u"
    case .addLearnerNode: "l"
    case .unrecognized: "unknown"
    }
  }
}

extension ConfState {
  var described: String {
    "Voters:\(goList(voters)) VotersOutgoing:\(goList(votersOutgoing)) Learners:\(goList(learners)) "
      + "LearnersNext:\(goList(learnersNext)) AutoLeave:\(autoLeave)"
  }
}

extension RaftSnapshot {
  var described: String {
    "Index:\(metadata.index) Term:\(metadata.term) ConfState:\(metadata.confState.described)"
  }
}

extension HardState {
  var described: String {
    "Term:\(term)\(vote != 0 ? " Vote:\(vote)" : "") Commit:\(commit)"
  }
}

extension Entry {
  var described: String {
    let payload: String
    switch type {
    case .confChange, .confChangeV2:
      if let change = MemberChange(self) {
        payload = change.asV2.changes.map { "\($0.type.abbreviation)\($0.nodeID)" }.joined(separator: " ")
      } else {
        payload = "undecodable"
      }
    default: payload = goQuoted(data ?? [])
    }
    return "\(term)/\(index) \(type.name)\(payload.isEmpty ? "" : " " + payload)"
  }
}

extension RaftMessage {
  var described: String {
    var text = "\(from.hex)->\(to.hex) \(type.name) Term:\(term) Log:\(logTerm)/\(index)"
    if reject { text += " Rejected (Hint: \(rejectHint))" }
    if commit != 0 { text += " Commit:\(commit)" }
    if !entries.isEmpty {
      text += " Entries:[\(entries.map(\.described).joined(separator: ", "))]"
    }
    if !snapshot.isEmpty { text += " Snapshot: \(snapshot.described)" }
    return text
  }
}

extension Ready {
  var described: String {
    var text = ""
    if let state = softState { text += "Lead:\(state.lead) State:\(state.role.name)\n" }
    if let state = hardState { text += "HardState \(state.described)\n" }
    if !readStates.isEmpty {
      text += "ReadStates \(goList(readStates.map { "{\($0.index) \(goList($0.context))}" }))\n"
    }
    if !entries.isEmpty { text += "Entries:\n" + entries.map { $0.described + "\n" }.joined() }
    if let snapshot { text += "Snapshot \(snapshot.described)\n" }
    if !committed.isEmpty {
      text += "CommittedEntries:\n" + committed.map { $0.described + "\n" }.joined()
    }
    if !messages.isEmpty { text += "Messages:\n" + messages.map { $0.described + "\n" }.joined() }
    return text.isEmpty ? "<empty Ready>" : "Ready MustSync=\(mustSync):\n\(text)"
  }
}
