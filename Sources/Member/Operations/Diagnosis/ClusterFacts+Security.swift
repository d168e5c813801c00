import EtcdBase

// What the join secret does not protect. A cluster that lets clients use plain text has no finding, because its operator has chosen that.

extension ClusterFacts {
  /// For commands whose effect depends on authentication.
  package static var warningWithoutAuthentication: String {
    "Warning: " + Renderer(usesJoin: false).finding(withoutAuthentication).line
  }

  private static var withoutAuthentication: Symptom {
    Symptom(.noAuthentication, remedies: [.enableAuthentication])
  }

  func authentication() -> Symptom? {
    let isExposed: Bool = replies.contains {
      $0.facts.clientTLS == .required && $0.facts.isAuthEnabled == false
    }
    return isExposed ? Self.withoutAuthentication : nil
  }

  func peerPort() -> [Symptom] {
    let states: [PeerPortState] = replies.compactMap(\.facts.peerPort)
    if states.isEmpty { return [] }
    if states.contains(.heldOpen) { return [Symptom(.heldPeerPort, remedies: [.closePeerPort])] }
    let unproven: [(name: String, reason: UnprovenMember.Reason)] = members.compactMap { member in
      reasonWithoutProof(of: member).map { (member.title, $0) }
    }
    let remedies: [Remedy] = unproven.map { $1 == .unreachable ? .bringBack([$0]) : .giveSecret($0) }
    guard states.contains(.open) else {
      return zip(unproven, remedies).filter { $0.0.reason != .unreachable }.map { member, remedy in
        Symptom(.outsidePeerPort(member.reason), member: member.name, remedies: [remedy, .openPeerPort])
      }
    }
    return [Symptom(.openPeerPort(obstacles: unproven.map { "\($0) \($1.text)" }), remedies: remedies)]
  }

  /// Only the leader tests the secrets, and tells only root. Otherwise a member's own status shows whether it has one at all.
  private func reasonWithoutProof(of member: Member) -> UnprovenMember.Reason? {
    if let tested: [UnprovenMember] = leader.flatMap(self.member)?.facts?.unprovenMembers {
      return tested.first { $0.id == member.id }?.reason
    }
    guard let facts: MemberFacts = member.facts else { return .unreachable }
    let isGo: Bool = !facts.version.isEmpty && member.unchecked.isEmpty
    return facts.peerPort == nil && (facts.phase != nil || isGo) ? .noSecret : nil
  }
}
