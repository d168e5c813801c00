import EtcdBase

// Members that run, but that their peers or clients cannot reach.

extension ClusterFacts {
  /// Broken links between members that have no fault of their own to explain them.
  var brokenPairs: [[Member]] {
    let view = view
    let working = view.members.filter { $0.standing.isWorking && member($0.id)?.obstacle == nil }
    return view.pairs(among: working, linked: false).map { [$0.id, $1.id].compactMap(member) }
  }

  func brokenLinks() -> Symptom? {
    let pairs = brokenPairs
    guard !pairs.isEmpty else { return nil }
    var symptom = Symptom(
      .brokenLinks(pairs.map { $0.map(\.title) }),
      remedies: [.checkPeerURLs(pairs.joined().flatMap(\.peerURLs).withoutDuplicates)])
    symptom.failureTolerance = failureTolerance
    return symptom
  }

  func connections(to member: Member) -> [Symptom] {
    guard standing(of: member).isWorking else { return [] }
    var found = member.unreachable.sorted { $0.key < $1.key }.map { url, error in
      member.symptom(
        .closedClientURL(url, error: error),
        LinkObstacle(reason: error) == .certificate
          ? member.certificateRemedy(error) : .correctClientURL(member.title))
    }
    if member.obstacle == .certificate {
      found.append(
        member.symptom(.rejectedPeerCertificate(error: member.error), member.certificateRemedy(member.error)))
    } else if !member.error.isEmpty, !brokenPairs.joined().contains(member) {
      found.append(member.symptom(.unreachableFromPeer(error: member.error), .checkPeerURLs(member.peerURLs)))
    }
    return found
  }

  func obstructed(_ member: Member, _ obstacle: LinkObstacle) -> Symptom {
    let remedies: [Remedy?] =
      switch obstacle {
      case .certificate: [member.certificateRemedy(member.error)]
      case .unsupportedRelease: [.upgradeUnsupported]
      case .otherHistory: [.readHistoryLog(member.title)]
      case .otherCluster where member.clientURLs.isEmpty && !member.isWitness:
        [.adoptClusterSettings(member.title)]
      // It has taken part before, so the cluster would refuse it with an empty directory.
      case .otherCluster: [.restoreDirectory, replacement(of: member).map { .when(.dataIsLost, $0) }]
      }
    return Symptom(.obstructed(error: member.error), member: member.title, remedies: remedies)
  }

  func unknownEndpoints() -> [Symptom] {
    strangers.sorted { $0.key < $1.key }.map {
      Symptom(.unknownEndpoint($0, error: $1), remedies: [.dropEndpoint])
    }
  }

  func foreignEndpoints() -> [Symptom] {
    foreigners.sorted { $0.key < $1.key }.map {
      Symptom(.foreignEndpoint($0, evidence: $1), remedies: [.chooseCluster])
    }
  }
}

extension ClusterFacts.Member {
  /// The `error` of a process that has replied is its activity, and says nothing about connections.
  var obstacle: LinkObstacle? { process == nil ? LinkObstacle(reason: error) : nil }
  var isPortClosed: Bool { error.contains("refused") }
  /// The process will take part in Raft without anybody's help.
  var isOpeningData: Bool { process?.phase == .starting }

  func certificateRemedy(_ error: String) -> Remedy {
    let url = unreachable.first { $0.value == error }?.key
    if LinkObstacle.blamesCaller(error) { return .presentCertificate(to: title, isPeer: url == nil) }
    let file = facts?.certificates.first { $0.use == (url == nil ? .peer : .server) && !$0.file.isEmpty }?.file
    return .installCertificate(title, urls: url.map { [$0] } ?? peerURLs, file: file, isPeer: url == nil)
  }
}
