import EtcdBackend
import EtcdBase
import EtcdConsole
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdStateMachine
import EtcdTelemetry

/// The console at `/`, and what it shows besides the replies of the API: `/console/activity`, `/console/load`, `/console/space`, and
/// the pages of `ConsoleKeyPages`.
///
/// While authentication is on, the figures are for root only, as `/diagnosis` is.
final class ConsolePages {
  private let costs: CostLog
  private let cluster: ClusterPages
  private let space: SpaceEstimates
  private let keys: ConsoleKeyPages
  private let authorizer: Authorizer
  private let loop: EventLoop

  init(_ member: MemberContext, _ costs: CostLog, _ transport: PeerTransport, _ authorizer: Authorizer) {
    self.costs = costs
    cluster = ClusterPages(member, transport)
    space = SpaceEstimates(member.stateMachine, loop: member.loop)
    keys = ConsoleKeyPages(member, authorizer)
    self.authorizer = authorizer
    loop = member.loop
  }

  /// The client port.
  func install(in table: inout PageTable) {
    table.root = .any { Self.file($0) }
    table["/console/"] = .any { Self.file($0) }
    table["/console/activity"] = authorizer.rootPage { [self] request in
      let since = Self.since(request)
      cluster.reply(request.exchange, path: "/console/activity?since=\(since)", own: activity(since: since))
    }
    table["/console/load"] = authorizer.rootPage { [self] request in
      cluster.reply(request.exchange, path: "/console/load", own: load)
    }
    table["/console/space"] = authorizer.rootPage { [self] in space.reply($0.exchange) }
    table["/console/locks"] = authorizer.rootPage(keys.locks)
    table["/console/clients"] = authorizer.rootPage { [self] request in
      let leases: [Int64] = ConsoleKeyPages.leases(of: request)
      let path: String = "/console/clients?leases=" + leases.map { String($0) }.joined(separator: ",")
      cluster.reply(request.exchange, path: path, own: keys.clients(of: leases))
    }
    table["/console/deleted"] = .get(keys.deleted)
    table["/console/user"] = .get { [self] request in
      let user: String = authorizer.consoleUser(of: request.exchange) ?? ""
      Self.reply(request.exchange, JSONValue(["user": .string(user)]).serialized())
    }
  }

  /// The peer port, where other members ask for their consoles.
  func installForPeers(in table: inout PageTable) {
    table["/console/activity"] = authorizer.peerPage { [self] request in
      Self.reply(request.exchange, activity(since: Self.since(request)))
    }
    table["/console/load"] = authorizer.peerPage { [self] in Self.reply($0.exchange, load) }
    table["/console/clients"] = authorizer.peerPage { [self] request in
      Self.reply(request.exchange, keys.clients(of: ConsoleKeyPages.leases(of: request)))
    }
  }

  private static func file(_ request: PageRequest) {
    if !ConsolePage(isOn: true).serve(request.exchange) { PlainText.notFound(request.exchange) }
  }

  static func reply(_ exchange: Exchange, _ json: Bytes) {
    exchange.respond(200, ["content-type": "application/json", "cache-control": "no-store"], body: json)
  }

  // MARK: Figures of this member

  /// Seconds since 1970: the page knows what was before. 0 if it knows nothing.
  private static func since(_ request: PageRequest) -> Int64 {
    max(0, request.query["since"].flatMap { Int64($0) } ?? 0)
  }

  private func activity(since: Int64) -> Bytes {
    costs.activity.json(since: since, unixSeconds: loop.wallSeconds, clock: loop.now)
  }

  private var load: Bytes {
    let (prefixes, clients): (TopPrefixWindows, TopPrefixWindows) = (costs.topPrefixes, costs.topClients)
    return JSONValue([
      "prefixes": Self.table(prefixes.recent(now: loop.now)),
      "clients": Self.table(clients.recent(now: loop.now)),
      "prefixesNow": Self.table(prefixes.present(now: loop.now)),
      "clientsNow": Self.table(clients.present(now: loop.now)),
    ]).serialized()
  }

  /// Names are written in Base64, since keys may hold any bytes.
  private static func table(_ load: TopPrefixWindows.Load) -> JSONValue {
    let rows: [JSONValue] = load.entries.prefix(Limits.Page.consoleRows).map { entry in
      JSONValue([
        "name": .string(Base64.encode(entry.prefix)), "requests": .integer(entry.row.requests),
        "bytes": .integer(entry.row.bytes), "microseconds": .integer(entry.row.nanoseconds / 1_000),
      ])
    }
    return JSONValue(["seconds": .integer(max(1, Int64(load.span.seconds + 0.5))), "rows": .array(rows)])
  }
}

/// Estimates what fills the store when somebody wants to know, a slice a turn, and keeps the result for a while.
final class SpaceEstimates {
  private let state: StateMachine
  private let loop: EventLoop
  private var latest: (json: Bytes, at: Instant, sizeBytes: Int64)?
  /// The estimate under way.
  private var estimate: SpaceEstimate?
  /// Bounded by the open requests of all clients.
  private var waiting: [Exchange] = []

  init(_ state: StateMachine, loop: EventLoop) {
    self.state = state
    self.loop = loop
  }

  func reply(_ exchange: Exchange) {
    if let latest, loop.now - latest.at < Limits.Page.estimateAge,
      abs(state.sizeBytes - latest.sizeBytes) <= latest.sizeBytes / 10
    {
      return ConsolePages.reply(exchange, latest.json)
    }
    waiting.append(exchange)
    guard estimate == nil else { return }
    estimate = SpaceEstimate(state.store, samples: Limits.Page.sampledRows)
    step()
  }

  private func step() {
    guard let estimate else { return }
    guard estimate.read(rows: Limits.Page.sampledRowsPerTurn) else {
      return estimate.wait.isPending ? estimate.wait.whenOver(step) : loop.post { [self] in step() }
    }
    self.estimate = nil
    let json = Self.json(estimate, state.store)
    latest = (json, loop.now, state.sizeBytes)
    for exchange in waiting { ConsolePages.reply(exchange, json) }
    waiting = []
  }

  private static func json(_ estimate: SpaceEstimate, _ store: Store) -> Bytes {
    func figures(_ share: SpaceEstimate.Share) -> String {
      "\"keys\":\(Int64(share.keys)),\"bytes\":\(Int64(share.bytes)),\"oldBytes\":\(Int64(share.oldBytes))"
    }
    var json = JSONWriter()
    json.raw("{\"keys\":\(store.keyCount),\"revision\":\(store.currentRevision)")
    json.raw(",\"compactRevision\":\(max(0, store.compactRevision))")
    json.raw(",\"total\":{\(figures(estimate.total))},\"rows\":")
    json.array(estimate.largest(Limits.Page.consoleRows)) { row, json in
      json.raw("{\"name\":\"\(Base64.encode(row.prefix))\",\(figures(row.share))}")
    }
    json.raw("}")
    return json.bytes
  }
}
