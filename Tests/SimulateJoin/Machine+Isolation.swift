import EtcdBase
import EtcdDiagnosis
import EtcdJoin

// Peer links, and the checks that no namespace affects another.

extension Machine {
  func urls(of seat: Seat) -> [String] {
    process?.routes.urls(of: seat.id, recorded: seat.peerURLs) ?? seat.peerURLs
  }

  /// As `PeerNetwork.isFromClone`.
  func accepts(_ sender: Machine) -> Bool {
    guard view != nil, let id = sender.volume.data?.id else { return false }
    let recorded = volume.data?.seats.first { $0.id == id }?.peerURLs ?? []
    return process?.routes.urls(of: id, recorded: recorded).map { $0 == [sender.address] } ?? true
  }

  func receive(_ reply: Survey.Reply, from url: String, _ process: Process, outsider: Evidence?) {
    guard self.process === process else { return }
    var reply = reply
    if let outsider {
      let isDropped = Evidence(self).cannotRuleOut(outsider, at: url, isList: world.naming.isList)
      world.counts[isDropped ? "ambiguous replies dropped" : "replies across namespaces", default: 0] += 1
      if isDropped { reply = .silent("dropped") }
    }
    if case .present = reply {
      (process.outsiders[url], process.aliveUntil[url]) = (
        outsider, process.askedAt[url]! + Limits.Join.replyLifetime
      )
    } else {
      (process.outsiders[url], process.aliveUntil[url]) = (nil, world.now)
    }
    process.survey.received(reply, from: url, now: world.now)
  }

  /// A reply can also become ambiguous later, when this process gets another answer.
  func dropAmbiguousReplies(_ process: Process) {
    for (url, other) in process.outsiders
    where Evidence(self).cannotRuleOut(other, at: url, isList: world.naming.isList) {
      receive(.silent("dropped"), from: url, process, outsider: nil)
    }
  }

  func expectOwn(_ others: [Presence], _ verb: String) {
    for other in others {
      world.expect(world.homes[other.process] === space, "\(title) \(verb) \(other.title) of another namespace")
    }
  }

  func checkIsolation(of record: JoinRecord) {
    guard let known = record.knownCluster, known != volume.record.knownCluster else { return }
    world.expect(
      space.clusters.contains { ClusterID($0.id).hex == known },
      "\(title) remembers a cluster of another namespace")
  }

  /// - Parameter before: the state in which the step began.
  func checkIsolation(of check: StartCheck, before: StartCheck, _ process: Process) {
    guard !process.outsiders.isEmpty else { return }
    // What another namespace says may delay a start, but must leave nothing behind.
    var (alone, survey, actual) = (before, process.survey, check)
    for url in process.outsiders.keys { survey.received(.silent("absent"), from: url, now: world.now) }
    _ = alone.step(survey, now: world.now)
    world.expect(
      alone.step(survey, now: world.now) != .start || actual.step(survey, now: world.now) == .start,
      "\(title) stays out because of another namespace")
  }

  func checkIsolation(of view: MemberView) {
    let cluster = volume.data!.cluster
    expectOwn(view.peers, "has the peer")
    world.expect(
      view.rivalry == nil || space.clusters.count > 1, "\(title) reports a rival of another namespace")
    world.expect(!view.isSuperseded || cluster.isReplaced, "\(title) stops for a recovery in another namespace")
    for seat in view.own.seats where world.namespaces.count > 1 {
      guard let other = world.machine(at: urls(of: seat).first), other.space !== space else { continue }
      world.expect(
        other.volume.data?.id != seat.id || other.side != side || !other.accepts(self),
        "\(title) is linked to \(other.title)")
    }
  }
}
