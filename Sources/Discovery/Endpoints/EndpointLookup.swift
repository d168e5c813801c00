import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdSettings
import EtcdTLS
import EtcdTransport

/// Follows the answers to an `EndpointQuery`, and reports them on an event loop. `DiscoveredEndpoints` decides which of them count.
package final class EndpointLookup {
  /// Called when other endpoints count than before. Never with none: a missing record does not prove that the members are gone.
  package var onChange: ([SRVEndpoints.Endpoint]) -> Void = { _ in }
  /// Called once, if the first answer has no usable endpoint.
  package var onFailure: (String) -> Void = { _ in }
  /// Called after each lookup and each check.
  package var onAnswer: () -> Void = {}
  /// Called instead of the others when the proxy should change between client records and peer records.
  package var onOtherRecords: () -> Void = {}
  /// See `SRVEndpoints.isGuess`.
  package private(set) var isGuess: Bool = false
  /// Exactly what the last lookup found, which is nothing after a failure.
  package private(set) var answer: [EndpointURL] = []
  /// The last answer that a name server has given, which may be empty. Nil before the first.
  package private(set) var named: Set<EndpointURL>?
  private let query: EndpointQuery
  private let loop: EventLoop
  private let resolver: Resolver
  private let log: Log
  private var tls: TLSContext?
  private var state: DiscoveredEndpoints
  private var watcher: SRVWatcher?
  private var watch: WakeWatch?
  private var checks: [String: EndpointCheck] = [:]
  private var recheckTimer: Timer?

  /// - Parameter longestRetry: see `SRVWatcher`.
  package init(_ query: EndpointQuery, _ loop: EventLoop, longestRetry: TimeSpan?, log: Log) throws(TLSError) {
    (self.query, self.loop, self.log, resolver) = (query, loop, log, Resolver(loop))
    if case .clientRecords(_, let settings?) = query { tls = try TLSContext(.client, settings) }
    tls?.logTrustChanges(to: log)
    state = DiscoveredEndpoints(acceptsInsecure: tls == nil)
    let replies = Inbox<SRVWatcher.LookupResult>()
    watch = replies.watch(on: loop) { [unowned self] in received($0) }
    watcher = SRVWatcher(longestRetry: longestRetry, look: query.lookUp) { replies.post($0) }
  }

  /// One URL for each host and port. An endpoint with records of both kinds is called by https, because that record comes first.
  package static func urls(_ endpoints: [SRVEndpoints.Endpoint]) -> [EndpointURL] {
    var seen: Set<String> = []
    return endpoints.filter { seen.insert($0.authority).inserted }.compactMap {
      try? EndpointURL(parsing: $0.url)
    }
  }

  private func received(_ reply: SRVWatcher.LookupResult) {
    // The registrations of a token never change.
    if case .token = query { watcher = nil }
    let records: SRVEndpoints? = try? reply.get()
    if let records, query.records != nil, (records.service == .members) != query.namesPeers {
      return onOtherRecords()
    }
    answer = Self.urls(records?.endpoints.filter { records?.remembered.contains($0) == false } ?? [])
    isGuess = records?.isGuess == true
    if let records, records.partialFailure == nil || records.isAbsent { named = Set(answer) }
    perform(state.resolved(reply))
  }

  private func perform(_ effects: [DiscoveredEndpoints.Effect]) {
    for effect in effects {
      write(effect)
      switch effect {
      case .check(let endpoint): check(endpoint)
      case .use(let endpoints): onChange(endpoints)
      case .refuse(let reason): onFailure(reason)
      case .log: break
      }
    }
    onAnswer()
    guard state.hasBad, recheckTimer?.isRunning != true else { return }
    recheckTimer = Timer(loop, after: Limits.Discovery.endpointCheckInterval) { [unowned self] in
      perform(state.recheck())
    }
  }

  private func write(_ effect: DiscoveredEndpoints.Effect) {
    let source: String =
      query.records.map { "SRV records of \($0.domain)" } ?? "the addresses of --join"
    switch (query, effect) {
    case (.clientRecords(let records, _), .log(let level, let text, let endpoints, let error)):
      let server = LogField("srv-server", records.domain)
      let list = LogField("endpoints", .texts(endpoints))
      error.isEmpty ? log(level, text, server, list) : log(level, text, server, list, LogField("error", error))
    case (.clientRecords, _), (.token, _): break
    case (_, .use(let peers)): log(.info, "DNS names the peers [\(peers.map(\.url).joined(separator: " "))]")
    case (_, .refuse(let reason)), (_, .log(.warning, _, _, let reason)):
      log(.warning, "\(source) cannot be used, those known before stay in use: \(reason)")
    case (_, .log(_, DiscoveredEndpoints.recovery, _, _)): log(.info, "\(source) can be read again")
    default: break
    }
  }

  private func check(_ endpoint: SRVEndpoints.Endpoint) {
    guard let tls else { return }
    checks[endpoint.url] = EndpointCheck(loop, resolver, tls, host: endpoint.host, port: endpoint.port) {
      [unowned self] problem in
      // Posted: the check is still at work.
      loop.post { [self] in
        checks[endpoint.url] = nil
        perform(state.checked(endpoint, problem))
      }
    }
  }
}
