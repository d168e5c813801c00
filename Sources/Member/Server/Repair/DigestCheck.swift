import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdPeers
import EtcdRecovery
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdV2Tree
import EtcdWire

/// After each compaction, compares this member's digest with those of the others, and acts as `DigestComparison` decides. Every member
/// judges itself, so it needs no leader of ours.
final class DigestCheck {
  let digests: StateDigests
  private let comparison: DigestComparison
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let transport: PeerTransport
  private let repair: SelfRepair
  private let disk: DiskCheck
  private let log: Log
  private var awaitedReplies: Int = 0
  /// For the doctor.
  private(set) var difference: String?

  init(
    _ member: MemberContext, _ hashes: CompactionHashes, _ transport: PeerTransport, _ repair: SelfRepair,
    _ disk: DiskCheck, replayedThrough: UInt64
  ) {
    digests = StateDigests(member.stateMachine, hashes, replayedThrough: replayedThrough) {
      [longWork = member.longWork] tree, done in
      guard tree.isLarge else { return done(tree.digest) }
      longWork.begin({ { MetaKey.encode(tree.digest) } }, { done($0.withSpan(MetaKey.decode) ?? 0) })
    }
    comparison = DigestComparison(own: member.status.id, digests, member.proposer.releases, member.history)
    proposer = member.proposer
    status = member.status
    self.transport = transport
    self.repair = repair
    self.disk = disk
    log = member.log
  }

  private var releases: ClusterReleases { proposer.releases }

  /// `/members/digest?index=N` of the peer port.
  var page: Route {
    .get { [digests] request in
      guard let digest = request.query["index"].flatMap({ UInt64($0) }).flatMap(digests.digest(at:)) else {
        return PlainText.reply(request.exchange, 404, "no digest at this index\n")
      }
      request.exchange.respond(200, ["content-type": "application/json"], body: digest.json)
    }
  }

  /// Call it about once a second.
  func step() {
    guard awaitedReplies == 0, let questions = comparison.beginRound() else { return }
    awaitedReplies = questions.count + 1
    for question in questions { ask(question) }
    replied()
  }

  private func ask(_ question: DigestComparison.Question) {
    switch question {
    case .digest(let member, let index):
      let page = PeerPage("/members/digest?index=\(index)", timeout: Limits.Repair.replyTimeout)
      transport.fetch(page, from: member) { [unowned self] in
        note($0.outcome.read(StateDigest.parts), of: member)
      }
    case .keyHash(let member, let revision):
      let page = PeerHash.page(revision: revision, timeout: Limits.Repair.replyTimeout)
      transport.fetch(page, from: member) { [unowned self] reply in
        let hash = reply.outcome.read(PeerHash.init)
        note(hash.read { [.keys: StateDigest.value(of: $0.hash, $0.compactRevision)] }, of: member)
      }
    }
  }

  private func note(_ outcome: CallOutcome<DigestComparison.Parts>, of member: MemberID) {
    if case .answered(let parts) = outcome { comparison.note(parts, of: member) }
    replied()
  }

  private func replied() {
    awaitedReplies -= 1
    guard awaitedReplies == 0, let outcome = comparison.endRound(canQuarantine: repair.canQuarantine) else {
      return
    }
    guard outcome.questionsOwnCopy else { return act(on: outcome) }
    // Damage explains a difference better than a vote does, and has its own consequences. No round begins meanwhile.
    awaitedReplies = 1
    disk.verifyNow { [unowned self] isIntact in
      awaitedReplies = 0
      if isIntact, comparison.isCurrent(outcome) { act(on: outcome) }
    }
  }

  private func act(on outcome: DigestComparison.Outcome) {
    difference = nil
    for case (let part, .repair(let majority)) in outcome.differences {
      let reason =
        "this member differs from \(names(majority)) in its \(part.rawValue) at index \(outcome.index)"
      return repair.begin(Damage(reason, sources: majority))
    }
    for (part, verdict) in outcome.differences { report(verdict, part, at: outcome.index) }
  }

  private func report(_ verdict: RepairVerdict, _ part: StateDigest.Part, at index: UInt64) {
    switch verdict {
    case .agreed, .repair: break
    case .othersDiffer(let members):
      log(.warning, "\(names(members)) differs from the majority in its \(part.rawValue) at index \(index)")
    case .keepAll(let doubt):
      let text = "the members differ in their \(part.rawValue) at index \(index), and \(doubt.rawValue)"
      difference = difference ?? text
      log(.error, text + ". Every copy is kept: run `etcdctl doctor`")
      // Only for the keys, as etcd's own checks. Clusters of Go's may have carried other differences for years without harm.
      guard doubt.raisesAlarm(isLeader: status.isLeader), part == .keys || part == .revision,
        releases.dataVoters.allSatisfy(releases.repairs)
      else { return }
      proposer.raiseCorruptAlarm()
    }
  }

  private func names(_ ids: [MemberID]) -> String {
    releases.members.filter { ids.contains($0.id) }.map(\.shownName).sorted().joined(separator: ", ")
  }
}

extension Proposer {
  /// Nobody can tell which member is wrong, so the alarm names none. As etcd 3.4.23.
  func raiseCorruptAlarm() {
    proposeOwn(.alarm(AlarmRequest(action: .activate, memberID: 0, alarm: .corrupt))) { _ in }
  }
}
