import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdPeers
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport

/// Asks the other members for their facts, over the peer port.
///
/// Requests that come while the members are being asked wait for the same replies, so that many open pages cost no more than one.
package final class ClusterSurvey: ClusterObserver {
  /// Of this member.
  let status: () -> MemberStatus
  private let details: () -> MemberFacts
  private let replica: Replica
  private let member: MemberContext
  private let transport: PeerTransport
  private var waiting: [(ClusterFacts) -> Void] = []
  private var found: [MemberID: ClusterFacts.Member] = [:]
  /// Of members that only another peer reaches.
  private var relayed: [MemberID: MemberFacts] = [:]
  /// Requests that have no reply yet.
  private var pending = 0
  /// Requests that this member is making for others.
  private var relaying: Int = 0
  /// The members whose certificates have passed a recent handshake, with its time.
  private var handshakes: [MemberID: Instant] = [:]

  package init(
    _ member: MemberContext, _ replica: Replica, _ transport: PeerTransport,
    status: @escaping () -> MemberStatus,
    details: @escaping () -> MemberFacts
  ) {
    (self.member, self.replica, self.transport) = (member, replica, transport)
    (self.status, self.details) = (status, details)
  }

  package var recentView: ClusterView { transport.view(own: status()) }

  package func examine(_ done: @escaping (ClusterFacts) -> Void) {
    wait(waiting.isEmpty ? done : { [unowned self] _ in wait(done) })
  }

  /// This member's facts, once its disk has been checked.
  func facts(_ done: @escaping (MemberFacts) -> Void) {
    replica.checkFitness(until: member.loop.now + Limits.Fitness.probeTimeout) { [unowned self] _ in
      var facts = details()
      facts.status = status()
      facts.isDiskUnverified = replica.isDiskUnverified
      done(facts)
    }
  }

  /// Calls `done` once, at the latest after twice `Limits.Diagnosis.replyTimeout`. Returns false if too many wait already.
  func run(_ done: @escaping (ClusterFacts) -> Void) -> Bool {
    guard waiting.count < Limits.Diagnosis.waitingRequests else { return false }
    wait(done)
    return true
  }

  private func wait(_ done: @escaping (ClusterFacts) -> Void) {
    waiting.append(done)
    if waiting.count == 1 { begin() }
  }

  var isWitness: Bool { member.status.isWitness }

  private var records: [MemberRecord] { member.proposer.releases.members }

  private func begin() {
    let records = records
    (found, relayed) = ([:], [:])
    handshakes = handshakes.filter { member.loop.now - $0.value < Limits.Peer.probeInterval }
    pending = records.count
    if records.isEmpty { return report() }
    for record in records { askIndirectly(record.id) }
    for record in records {
      let row = ClusterFacts.Member(record)
      if record.id == member.status.id { addOwn(row) } else { ask(row) }
    }
  }

  /// Without this, a member behind a broken link would look down from here and healthy from elsewhere.
  private func askIndirectly(_ id: MemberID) {
    guard id != member.status.id, transport.activeSince(id) == nil, transport.url(of: id) != nil,
      let relay = recentView.members.first(where: {
        transport.activeSince($0.id) != nil && $0.links?.contains { $0.id == id } == true
      })
    else { return }
    pending += 1
    fetch("/diagnosis?member=\(id.hex)", relay.id) { [unowned self] result in
      if case .answered(let facts) = result.read({ MemberFacts(json: $0) }), facts.id == id {
        relayed[id] = facts
      }
      pending -= 1
      if pending == 0 { report() }
    }
  }

  /// `/diagnosis` of the peer port: the facts of this member, or of the peer that the query names.
  func respondToPeer(_ request: PageRequest) {
    guard let target = request.query["member"] else { return facts { DiagnosisPages.reply(request, $0.json) } }
    guard let id = MemberID(json: .string(target)), transport.activeSince(id) != nil,
      relaying < Limits.Peer.idleConnections
    else { return PlainText.reply(request.exchange, 503, "this member cannot ask that peer now\n") }
    relaying += 1
    fetch("/diagnosis", id) { [unowned self] result in
      relaying -= 1
      guard case .answered(let json) = result else {
        return PlainText.reply(request.exchange, 502, "that peer does not reply\n")
      }
      DiagnosisPages.reply(request, json)
    }
  }

  private func addOwn(_ row: ClusterFacts.Member) {
    facts { [unowned self] facts in
      var row = row
      (row.facts, row.roundTrip, row.clockOffset) = (facts, .zero, .zero)
      finish(row)
    }
  }

  private func ask(_ row: ClusterFacts.Member) {
    let address: EndpointURL? = transport.url(of: row.id)
    let url: String = address?.text ?? ""
    let began = member.loop.clock
    let wall = member.loop.wallNanoseconds
    fetch("/diagnosis", row.id) { [unowned self] result in
      var row = row
      let roundTrip = member.loop.clock - began
      // Without an address nothing was sent.
      if address != nil { row.roundTrip = roundTrip }
      switch result.read({ MemberFacts(json: $0) }) {
      case .noAnswer(let reason): row.error = reason
      case .refused, .notUnderstood: return askVersion(row, url)
      case .answered(let facts) where facts.status.isOutsideCluster:
        (row.process, row.error) = (facts.status, facts.activity ?? "it has not opened its data yet")
      case .answered(let facts) where facts.id != row.id: row.error = "another member answers at \(url)"
      case .answered(let facts):
        row.facts = facts
        row.clockOffset = facts.clock.map {
          $0 - TimeSpan(nanoseconds: wall) - TimeSpan(nanoseconds: roundTrip.nanoseconds / 2)
        }
        if address?.scheme.isSecure == true, handshakes[row.id] == nil { return connectAnew(row) }
      }
      finish(row)
    }
  }

  /// A certificate that was renewed badly shows only on a new connection, and the old ones may last for weeks.
  private func connectAnew(_ row: ClusterFacts.Member) {
    var page: PeerPage = PeerPage("/raft/probing", timeout: Limits.Diagnosis.replyTimeout)
    page.reusesConnection = false
    transport.fetch(page, from: row.id) { [unowned self] reply in
      var row: ClusterFacts.Member = row
      if case .failure(let failure) = reply {
        row.error = failure.text
      } else {
        handshakes[row.id] = member.loop.now
      }
      finish(row)
    }
  }

  /// Members of Go etcd have no such page. Their version shows that they are there.
  private func askVersion(_ row: ClusterFacts.Member, _ url: String) {
    fetch("/version", row.id) { [unowned self] result in
      var row = row
      switch result.read({ $0["etcdserver"]?.string }) {
      case .noAnswer(let reason): row.error = reason
      case .refused(_, let reason), .notUnderstood(let reason):
        row.error = "no etcd answers at \(url): \(reason)"
      case .answered(let version):
        var facts = MemberFacts()
        facts.name = row.name
        facts.id = row.id
        facts.version = version
        row.facts = facts
      }
      finish(row)
    }
  }

  private func fetch(_ path: String, _ id: MemberID, _ done: @escaping (CallOutcome<JSONValue>) -> Void) {
    let page: PeerPage = PeerPage(
      path, timeout: Limits.Diagnosis.replyTimeout, limit: Limits.Diagnosis.factsBytes)
    transport.fetch(page, from: id) { done($0.outcome.read { try? JSONValue(parsing: $0) }) }
  }

  private func finish(_ row: ClusterFacts.Member) {
    found[row.id] = row
    pending -= 1
    if pending == 0 { report() }
  }

  private func report() {
    var facts = ClusterFacts()
    for (id, indirect) in relayed where found[id]?.facts == nil { found[id]?.facts = indirect }
    // Members may have come or gone meanwhile. Only those that are there now are reported.
    facts.members = records.compactMap { found[$0.id] }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    facts.etcdctl.endpoints =
      isWitness
      ? records.flatMap(\.clientURLs) : member.withClientScheme(member.settings.advertiseClientURLs).map(\.text)
    for done in exchange(&waiting, with: []) { done(facts) }
  }
}

extension ClusterFacts.Member {
  init(_ record: MemberRecord) {
    self.init()
    name = record.name
    id = record.id
    isLearner = record.isLearner
    isWitness = record.isWitness
    peerURLs = record.peerURLs
    clientURLs = record.clientURLs
  }
}
