import EtcdBase

/// The result of `ClusterView.safety(after:)`.
package struct Safety: Hashable, Sendable {
  package enum Verdict: Hashable, Sendable {
    case safe
    case unsafe(Hazard)
    case unknown(Hazard)
  }

  package enum Hazard: Hashable, Sendable {
    /// The change would cause an outage even if all members were fit.
    case tooSmall(voters: Int)
    /// These voters cannot commit a membership change.
    case noQuorum([ClusterView.Member])
    /// With the voters that would remain.
    case tooFewFit([ClusterView.Member], quorum: Int)
    /// Each link is a pair of names.
    case brokenLinks([[String]])
    case behindWitness([String])
    /// Go etcd would refuse to add a member, because it is not connected to these voters.
    case blocksAddition([String])
    case unchecked(members: [String], links: [[String]])
  }

  package var verdict: Verdict
  /// How many more voters may fail, whichever they are. Nil if that depends on unknown facts.
  package var failureTolerance: Int?

  init(_ verdict: Verdict, failureTolerance: Int?) {
    (self.verdict, self.failureTolerance) = (verdict, failureTolerance)
  }

  /// Nil only if the change is known to be safe.
  package var hazard: Hazard? {
    switch verdict {
    case .safe: nil
    case .unsafe(let hazard), .unknown(let hazard): hazard
    }
  }
}

extension Safety.Hazard {
  package var text: String {
    switch self {
    case .tooSmall(0): "no voter would remain"
    case .tooSmall(let voters):
      "a cluster of \(ClusterFacts.count(voters, "voter")) needs \(voters == 1 ? "it" : "all of them")"
    case .noQuorum(let voters):
      "the quorum is lost: \(voters.count / 2 + 1) of \(voters.count) voters are needed. " + Self.causes(voters)
    case .tooFewFit(let voters, let quorum):
      "\(ClusterFacts.count(voters.count { $0.standing == .fit }, "fit voter")) would remain, and the quorum is \(quorum). "
        + Self.causes(voters)
    case .brokenLinks(let links):
      "the remaining voters could not form a quorum, because there is no working connection " + Self.text(links)
    case .behindWitness(let names):
      "the newest writes have not reached \(ClusterFacts.list(names)), so the witness would refuse its vote"
    case .blocksAddition(let names):
      "Go etcd adds no member while a voter is unreachable: first bring back or remove \(ClusterFacts.list(names))"
    case .unchecked(let members, _) where !members.isEmpty:
      "the state of \(ClusterFacts.list(members)) could not be checked"
    case .unchecked(_, let links) where !links.isEmpty:
      "no member reports whether there is a connection " + Self.text(links)
    case .unchecked: "some connections are broken, and the cluster has too many voters to check every quorum"
    }
  }

  private static func causes(_ voters: [ClusterView.Member]) -> String {
    voters.compactMap { voter in voter.standing.cause.map { "\(voter.name) is unfit, because \($0.text)" } }
      .joined(separator: "; ")
  }

  static func text(_ links: [[String]]) -> String {
    links.map { "between " + ClusterFacts.list($0) }.joined(separator: ", or ")
  }
}
