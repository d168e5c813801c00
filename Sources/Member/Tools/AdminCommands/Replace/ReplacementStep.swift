import EtcdBase
import EtcdCLI
import EtcdStateMachine
import EtcdWire

/// The next step of replacing a member. It follows from the list of members, so that an interrupted command goes on where it was.
enum ReplacementStep: Equatable {
  /// The member is still there.
  case remove(ClusterMember)
  /// It is gone, and the new one is not added yet.
  case add(name: String, peerURLs: [String], isWitness: Bool = false)
  /// The new one is a learner.
  case promote(ClusterMember)
  /// The new one is a witness that has not started. It needs no data, so it is never a learner.
  case start(ClusterMember)
  /// The new one votes.
  case finished(ClusterMember)

  /// - Parameters:
  ///   - wanted: the name or the id of the member, as the caller has given it.
  ///   - peerURLs: those of `--peer-urls`; empty without it.
  ///   - old: the member that an earlier run has begun to replace. The cluster forgets it with its removal.
  ///   - isWitness: `--witness`, for a member of which neither the list nor `old` says so.
  static func next(
    _ wanted: String, peerURLs: [String], _ members: [ClusterMember], old: MemberRecord?,
    isWitness: Bool = false
  ) throws(Failure) -> ReplacementStep {
    if let old {
      let removal: ReplacementStep? = members.first { $0.id == old.id.rawValue }.map { .remove($0) }
      let step =
        removal
        ?? successor(
          old.name, at: peerURLs.isEmpty ? old.peerURLs : peerURLs, members, isWitness: old.isWitness)
      if old.name == wanted || old.id.rawValue == id(wanted) { return step }
      switch step {
      case .remove, .finished: break
      case .add, .promote, .start:
        throw Failure(
          .error,
          "the replacement of \(old.shownName) is not finished: run `etcdctl member replace \(shellQuoted(old.shownName))` first"
        )
      }
    }
    let found = members.filter { $0.name == wanted || $0.id == id(wanted) }
    if found.count > 1 {
      let ids = found.map { hex16($0.id) }.joined(separator: ", ")
      throw Failure(.error, "\(found.count) members are called \(wanted): give the id of one, \(ids)")
    }
    if let member = found.first {
      if let step: ReplacementStep = pending(member, isWitness: isWitness) { return step }
      guard member.name.isEmpty else { return .remove(member) }
      throw Failure(
        .error,
        "member \(member.title) has never started in this cluster, so its name is unknown. Run `etcdctl member remove \(member.title)`, "
          + "and then `etcdctl member replace NAME --peer-urls=\(shellQuoted(member.peerURLs.joined(separator: ",")))` with the name that it should have"
      )
    }
    if !peerURLs.isEmpty { return successor(wanted, at: peerURLs, members, isWitness: isWitness) }
    // A new member has no name until it has started.
    let unnamed: [ReplacementStep] = members.filter(\.name.isEmpty).compactMap {
      pending($0, isWitness: isWitness)
    }
    if unnamed.count == 1 { return unnamed[0] }
    let names = members.map(\.title).joined(separator: ", ")
    throw Failure(
      .error,
      "the cluster has no member \(wanted), only \(names). If it was removed already, add --peer-urls with the URLs for its "
        + "successor")
  }

  /// The step once the old member is gone.
  private static func successor(_ name: String, at urls: [String], _ members: [ClusterMember], isWitness: Bool)
    -> ReplacementStep
  {
    let member: ClusterMember? = members.first { !Set($0.peerURLs).isDisjoint(with: urls) }
    guard let member else { return .add(name: name, peerURLs: urls, isWitness: isWitness) }
    return pending(member, isWitness: isWitness) ?? .finished(member)
  }

  /// The step that a new member waits for; nil if it votes.
  private static func pending(_ member: ClusterMember, isWitness: Bool) -> ReplacementStep? {
    if member.isLearner { return .promote(member) }
    return member.name.isEmpty && (isWitness || member.isWitness) ? .start(member) : nil
  }

  private static func id(_ text: String) -> UInt64? {
    text.allSatisfy(\.isHexDigit) ? UInt64(text, radix: 16) : nil
  }
}

extension ClusterMember {
  /// The name, or the ID of a member that has not started.
  package var title: String { name.isEmpty ? hex16(id) : name }
}
