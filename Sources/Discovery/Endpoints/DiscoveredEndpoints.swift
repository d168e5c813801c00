import EtcdBase

/// Decides which of the endpoints that DNS names are used. It does no I/O.
///
/// Unless insecure records are accepted, plain http endpoints are left out and the others must pass a check. As etcd 3.4: etcdmain/util.go,
/// discoverEndpoints. There the records of the start hold for ever, and the default endpoint is used when none passes. Here a start without
/// endpoints fails, and later the last good ones stay in use.
struct DiscoveredEndpoints {
  typealias Endpoint = SRVEndpoints.Endpoint

  enum Effect: Equatable {
    /// Check this endpoint's certificate, then call `checked`.
    case check(Endpoint)
    /// Use these endpoints and no others from now on. Never empty.
    case use([Endpoint])
    /// Fail the start.
    case refuse(String)
    case log(LogLevel, String, endpoints: [String], error: String = "")
  }

  private enum Verdict: Equatable {
    case good
    case bad(String)
  }

  static let recovery: String = "SRV records can be read again"
  static let partialLookup: String = "some SRV records cannot be read, and keep their last values"
  let acceptsInsecure: Bool
  /// Empty until there are some.
  private(set) var used: [Endpoint] = []
  /// The endpoints that DNS named last, one for each host and port.
  private var named: [Endpoint] = []
  /// By URL.
  private var verdicts: [String: Verdict] = [:]
  /// URLs with a check under way.
  private var open: Set<String> = []
  /// Why the last query failed; empty if it succeeded.
  private var queryFailure = ""
  /// Why none of the named endpoints can be used; empty if one can.
  private var unusable = ""
  private var isRefused = false

  init(acceptsInsecure: Bool) { self.acceptsInsecure = acceptsInsecure }

  /// Some endpoints failed their check, and may pass it later.
  var hasBad: Bool { verdicts.values.contains { $0 != .good } }

  // MARK: Events

  mutating func resolved(_ answer: SRVWatcher.LookupResult) -> [Effect] {
    switch answer {
    case .failure(let failure): return keep("\(failure)", \.queryFailure)
    case .success(let found):
      if found.endpoints.isEmpty { return keep(found.partialFailure ?? "there are no records", \.queryFailure) }
      let isNew: Bool = exchange(&queryFailure, with: found.partialFailure ?? "") != found.partialFailure ?? ""
      let urls: [String] = found.endpoints.map(\.url)
      let note: Effect =
        found.partialFailure.map { .log(.warning, Self.partialLookup, endpoints: urls, error: $0) }
        ?? .log(.info, Self.recovery, endpoints: urls)
      return (isNew ? [note] : []) + install(found.endpoints)
    }
  }

  /// - Parameter problem: why the endpoint failed its check; nil if it passed.
  mutating func checked(_ endpoint: Endpoint, _ problem: String?) -> [Effect] {
    open.remove(endpoint.url)
    guard named.contains(where: { $0.url == endpoint.url }) else { return settle() }
    var effects: [Effect] = []
    let verdict = problem.map { Verdict.bad($0) } ?? .good
    if let problem, verdicts[endpoint.url] != verdict {
      effects.append(
        .log(
          .warning, "failed to validate discovered endpoints", endpoints: [endpoint.url], error: problem))
    }
    verdicts[endpoint.url] = verdict
    return effects + settle()
  }

  /// Checks the endpoints again that failed.
  mutating func recheck() -> [Effect] { check(named.filter { failure(of: $0) != nil && $0.isSecure }) }

  // MARK: Decisions

  private mutating func install(_ found: [Endpoint]) -> [Effect] {
    var effects: [Effect] = []
    // An endpoint with records of both kinds is called with TLS: that record comes first.
    var seen: Set<String> = []
    let found = found.filter { seen.insert($0.authority).inserted }
    if found != named {
      effects.append(.log(.info, "discovered cluster from SRV", endpoints: found.map(\.url)))
    }
    named = found
    let urls = Set(found.map(\.url))
    verdicts = verdicts.filter { urls.contains($0.key) }
    if acceptsInsecure { return effects + settle() }
    for endpoint in found where !endpoint.isSecure && verdicts[endpoint.url] == nil {
      verdicts[endpoint.url] = .bad("it is insecure")
      effects.append(
        .log(
          .warning, "ignoring discovered insecure endpoint", endpoints: [endpoint.url],
          error: "without --insecure-discovery records of TLS alone are used"))
    }
    effects += check(found.filter { verdicts[$0.url] == nil })
    return effects + settle()
  }

  private mutating func check(_ endpoints: [Endpoint]) -> [Effect] {
    endpoints.filter { open.insert($0.url).inserted }.map { .check($0) }
  }

  /// Why the endpoint failed its check; nil if it has not.
  private func failure(of endpoint: Endpoint) -> String? {
    if case .bad(let reason) = verdicts[endpoint.url] { reason } else { nil }
  }

  /// Uses the endpoints that passed. A start waits for every check: else the first one would get all clients.
  private mutating func settle() -> [Effect] {
    let good = acceptsInsecure ? named : named.filter { verdicts[$0.url] == .good }
    if good.isEmpty || used.isEmpty, !open.isEmpty { return [] }
    guard !good.isEmpty else {
      let reasons: [String] = named.map { each in failure(of: each).map { "\(each.url): \($0)" } ?? each.url }
      return keep(
        "none of the discovered endpoints can be used: \(reasons.joined(separator: ", "))", \.unusable)
    }
    unusable = ""
    guard good != used else { return [] }
    used = good
    return [.log(.info, "using discovered SRV endpoints", endpoints: good.map(\.url)), .use(good)]
  }

  /// Keeps the endpoints that are in use, or fails the start. `lastProblem` is where the problem was noted before.
  private mutating func keep(
    _ problem: String, _ lastProblem: WritableKeyPath<DiscoveredEndpoints, String>
  ) -> [Effect] {
    guard !used.isEmpty else {
      // The first checks decide.
      guard open.isEmpty, !isRefused else { return [] }
      isRefused = true
      return [.refuse(problem)]
    }
    // Log a lasting problem once.
    guard problem != self[keyPath: lastProblem] else { return [] }
    self[keyPath: lastProblem] = problem
    return [
      .log(
        .warning, "SRV records cannot be used, the endpoints known before stay in use",
        endpoints: used.map(\.url), error: problem)
    ]
  }
}
