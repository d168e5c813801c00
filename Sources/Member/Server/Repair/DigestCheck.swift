import Base
import Event
import HTTP
import Interfaces
import Peers
import StateMachine
import Storage
import Telemetry
import Transport
import V2Tree
import Wire

/// After each compaction, compares this member's digest with those of the others. Every member judges itself, so it needs no leader of ours.
final class DigestCheck {
  private typealias Parts = [StateDigest.Part: UInt64]

  let digests: StateDigests
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let transport: PeerTransport
  private let repair: SelfRepair
  private let log: Log
  /// The digest that is being compared, and what the others have told so far.
  private var current: (digest: StateDigest, others: [MemberID: Parts], rounds: Int)?
  private var comparedIndex: UInt64 = 0
  private var awaitedReplies: Int = 0
  /// For the doctor.
  private(set) var difference: String?

  init(
    _ member: MemberContext, _ hashes: CompactionHashes, _ transport: PeerTransport, _ repair: SelfRepair,
    replayedThrough: UInt64
  ) {
    digests = StateDigests(member.stateMachine, hashes, replayedThrough: replayedThrough) {
      [longWork = member.longWork] tree, done in
      guard tree.isLarge else { return done(tree.digest) }
      longWork.begin({ { MetaKey.encode(tree.digest) } }, { done($0.withUnsafeBytes(MetaKey.decode) ?? 0) })
    }
    proposer = member.proposer
    status = member.status
    self.transport = transport
    self.repair = repair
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
    if current == nil, let newest: StateDigest = digests.newest, newest.index > comparedIndex {
      (current, comparedIndex) = ((newest, [:], 0), newest.index)
    }
    guard let (digest, told, _) = current, awaitedReplies == 0 else { return }
    let asked: [MemberID] = releases.dataVoters.filter { $0 != status.id && told[$0] == nil }
    awaitedReplies = asked.count + 1
    for member in asked { ask(member, for: digest) }
    replied()
  }

  private func ask(_ member: MemberID, for digest: StateDigest) {
    let note: (CallOutcome<Parts>) -> Void = { [unowned self] outcome in
      if case .answered(let parts) = outcome { current?.others[member] = parts }
      replied()
    }
    if releases.repairs(member) {
      let page: PeerPage = PeerPage(
        "/members/digest?index=\(digest.index)", timeout: Limits.Repair.replyTimeout)
      return transport.fetch(page, from: member) { note($0.outcome.read(StateDigest.parts)) }
    }
    // Other members have only the hash of the keys, and may compute it for this request. So they are asked only to break a tie.
    guard verdicts.contains(where: { $0 == (.keys, .undecided) }) else { return replied() }
    let page: PeerPage = PeerHash.page(revision: digest.compactRevision, timeout: Limits.Repair.replyTimeout)
    transport.fetch(page, from: member) {
      note($0.outcome.read(PeerHash.init).read { [.keys: StateDigest.value(of: $0.hash, $0.compactRevision)] })
    }
  }

  private var verdicts: [(part: StateDigest.Part, agreement: Agreement)] {
    guard let current else { return [] }
    return current.digest.compared(with: current.others, own: status.id, voters: releases.dataVoters)
  }

  private func replied() {
    awaitedReplies -= 1
    guard awaitedReplies == 0, let (digest, told, rounds) = current else { return }
    let verdicts: [(part: StateDigest.Part, agreement: Agreement)] = verdicts
    for case (let part, .outvoted(let majority)) in verdicts where majority.contains(where: releases.repairs) {
      let names: String = names(majority)
      return repair.begin(
        Damage(
          "this member differs from \(names) in its \(part.rawValue) at index \(digest.index)",
          sources: majority))
    }
    let isOpen: Bool =
      verdicts.contains { $0.agreement == .undecided }
      || releases.dataVoters.contains { $0 != status.id && releases.repairs($0) && told[$0] == nil }
    // A member that is down must not keep the others from comparing later digests.
    let isWorthWaiting: Bool =
      digests.newest?.index == digest.index || verdicts.contains { $0.agreement == .undecided } || told.isEmpty
    if isOpen, isWorthWaiting, rounds < Limits.Repair.rounds { return current = (digest, told, rounds + 1) }
    current = nil
    report(verdicts, at: digest.index)
  }

  private func report(_ verdicts: [(part: StateDigest.Part, agreement: Agreement)], at index: UInt64) {
    difference = nil
    for (part, agreement) in verdicts where agreement != .unanimous {
      if case .othersDiffer(let members) = agreement {
        log(.warning, "\(names(members)) differs from the majority in its \(part.rawValue) at index \(index)")
        continue
      }
      let text: String =
        "the members differ in their \(part.rawValue) at index \(index), and no majority tells which is right"
      difference = difference ?? text
      log(.error, text)
      // Only for the keys, as etcd's own checks. Clusters of Go's may have carried other differences for years without harm.
      guard agreement == .noMajority, part == .keys || part == .revision, status.isLeader,
        releases.dataVoters.allSatisfy(releases.repairs)
      else { continue }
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
