import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport

/// `/diagnosis/events` and `/diagnosis/revision`, and the pages of the peer port by which members complete each other's journals.
final class EventPages {
  private typealias Moment = RevisionDating.Moment

  private let log: EventLog
  private let member: MemberContext
  private let transport: PeerTransport
  /// Tells this run from others: the numbers of `EventList` begin anew with each.
  private let run: String
  /// The cursor of each peer's last reply. The next request asks for what came after it.
  private var cursors: [MemberID: String] = [:]
  /// Callers of `gather`. Bounded by the open requests of all clients.
  private var waiting: [() -> Void] = []
  private var lookups: Int = 0
  private var timer: Timer?
  private var isDueSoon: Bool = false

  init(_ log: EventLog, _ member: MemberContext, _ transport: PeerTransport) {
    self.log = log
    self.member = member
    self.transport = transport
    run = "\(member.loop.wallNanoseconds)-"
    timer = Timer(member.loop, after: Limits.Events.exchangeDelay) { [unowned self] in
      isDueSoon = false
      timer?.once(after: Limits.Events.exchangeInterval)
      gather {}
    }
    log.onRecord = { [weak self] in
      guard let self, !exchange(&isDueSoon, with: true) else { return }
      timer?.once(after: Limits.Events.exchangeDelay)
    }
  }

  var newest: [ClusterEvent] {
    log.list.events.suffix(Limits.Events.inDiagnosis).map { event in
      guard let deletion = event.deletion, !deletion.key.isEmpty,
        member.stateMachine.store.isRefilled(
          KeyRange(deletion.key, deletion.rangeEnd), with: deletion.keys, deletedAt: deletion.revision)
      else { return event }
      var undone = event
      undone.deletion?.isUndone = true
      return undone
    }
  }

  /// Anybody may ask for a revision's time: `/metrics` tells the newest revision at any moment, too.
  func install(in table: inout PageTable, _ authorizer: Authorizer) {
    table["/diagnosis/events"] = authorizer.rootPage { [self] request in
      gather { [self] in reply(request.exchange, after: 0) }
    }
    table["/diagnosis/revision"] = .get { [self] in lookUp($0) }
  }

  func installForPeers(in table: inout PageTable) {
    table["/members/events"] = .get { [self] request in
      guard transport.identity.isOfCluster(request.exchange.headers) else {
        return PlainText.reply(request.exchange, 412, "cluster ID mismatch\n")
      }
      let cursor: String = request.query["after"] ?? ""
      let serial: UInt64? = cursor.hasPrefix(run) ? UInt64(cursor.dropFirst(run.count)) : nil
      reply(request.exchange, after: serial ?? 0, cursor: run + "\(log.list.serial)")
    }
    table["/members/revision"] = .get { [self] request in
      Self.reply(request, Question(request).flatMap(answer))
    }
  }

  /// Asks the peers that have a journal. Passes on each reply, and calls `done` after the last.
  private func askPeers(
    _ path: (MemberID) -> String, each: @escaping (MemberID, JSONValue) -> Void, done: @escaping () -> Void
  ) {
    let releases: ClusterReleases = member.proposer.releases
    let peers = releases.members.filter { $0.id != member.status.id && releases.repairs($0.id) }
    transport.fetch(from: peers) {
      PeerPage(
        path($0), headers: ["x-etcd-cluster-id": member.status.clusterID.hex],
        timeout: Limits.Diagnosis.replyTimeout, limit: Limits.Events.pageBytes)
    } each: { peer, reply in
      if case .answered(let json) = reply.outcome.read({ try? JSONValue(parsing: $0) }) { each(peer.id, json) }
    } done: {
      done()
    }
  }

  // MARK: Events

  /// Takes over the new events of all peers that reply.
  func gather(_ done: @escaping () -> Void) {
    waiting.append(done)
    guard waiting.count == 1 else { return }
    askPeers {
      "/members/events?after=" + (cursors[$0] ?? "")
    } each: { [self] peer, json in
      log.adopt(json["events"].flatMap { [ClusterEvent](json: $0) } ?? [])
      cursors[peer] = json["cursor"]?.string.map { $0.prefix(64).filter("0123456789-".contains) }
    } done: { [self] in
      for done in exchange(&waiting, with: []) { done() }
    }
  }

  /// Many events are printed on a thread.
  private func reply(_ exchange: Exchange, after serial: UInt64, cursor: String? = nil) {
    let events: [ClusterEvent] = log.list.events(after: serial)
    let page: LongWork.Work = {
      JSONValue(["events": events.json, "cursor": cursor?.json]).serialized() + "\n".bytes
    }
    guard events.count > Limits.Events.inDiagnosis else { return ConsolePages.reply(exchange, page()) }
    member.longWork.begin({ exchange.isClosed ? nil : page }, { ConsolePages.reply(exchange, $0) })
  }

  // MARK: Times of revisions

  private enum Question {
    case revisionAt(second: Int64, nanoseconds: Int64)
    case timeOf(revision: Int64)

    init?(_ request: PageRequest) {
      switch (request.query["at"].map { Int64($0) }, request.query["revision"].map { Int64($0) }) {
      case (let second??, nil):
        guard let fraction = Int64(request.query["nanoseconds"] ?? "0"), (0..<1_000_000_000).contains(fraction)
        else { return nil }
        self = .revisionAt(second: second, nanoseconds: fraction)
      case (nil, let revision??): self = .timeOf(revision: revision)
      default: return nil
      }
    }
  }

  private func answer(_ question: Question) -> Moment? {
    switch question {
    case .revisionAt(let second, let fraction):
      let time: Int64 = (TimeSpan.seconds(second) + TimeSpan(nanoseconds: fraction)).nanoseconds
      let now: Int64 = member.loop.wallNanoseconds
      return log.dating.revision(at: time <= now ? time : now - now % 1_000_000_000)
    case .timeOf(let revision):
      return log.dating.second(of: revision).map {
        Moment(revision: revision, time: TimeSpan.seconds($0).nanoseconds)
      }
    }
  }

  private func lookUp(_ request: PageRequest) {
    guard let question: Question = Question(request) else {
      return PlainText.reply(request.exchange, 400, "give ?at=SECONDS since 1970, or ?revision=NUMBER\n")
    }
    var answers: [Moment] = answer(question).map { [$0] } ?? []
    let query: String
    switch question {
    case .timeOf where !answers.isEmpty: return Self.reply(request, answers.first)
    case .timeOf(let revision): query = "revision=\(revision)"
    case .revisionAt(let second, let fraction): query = "at=\(second)&nanoseconds=\(fraction)&uncertain=true"
    }
    guard lookups < Limits.Events.waitingLookups else {
      return PlainText.reply(request.exchange, 503, "too many requests\n")
    }
    lookups += 1
    askPeers { _ in
      "/members/revision?" + query
    } each: { _, json in
      guard let revision: Int64 = json["revision"]?.int64, let second: Int64 = json["timeSeconds"]?.int64
      else { return }
      let time: TimeSpan = .seconds(second) + TimeSpan(nanoseconds: json["nanoseconds"]?.int64 ?? 0)
      answers.append(
        Moment(revision: revision, time: time.nanoseconds, highestRevision: json["highestRevision"]?.int64))
    } done: { [self] in
      lookups -= 1
      Self.reply(request, Moment.combining(answers))
    }
  }

  private static func reply(_ request: PageRequest, _ moment: Moment?) {
    // A caller that does not expect an uncertain answer would take it for an exact one.
    guard let moment, moment.highestRevision == nil || request.query["uncertain"] == "true" else {
      return PlainText.reply(request.exchange, 404, "no member has seen that moment\n")
    }
    let (second, fraction) = moment.time.quotientAndRemainder(dividingBy: 1_000_000_000)
    DiagnosisPages.reply(
      request,
      JSONValue([
        "revision": moment.revision.json, "timeSeconds": second.json,
        "nanoseconds": fraction == 0 ? nil : fraction.json, "highestRevision": moment.highestRevision?.json,
      ]))
  }
}
