import EtcdBase
import EtcdWire

/// Tries what one endpoint can do. Each method returns the reason of its failure.
struct Probe {
  private let caller: Caller
  private let host: ServerHost

  init(_ caller: Caller, at host: ServerHost) {
    self.caller = caller
    self.host = host
    caller.use(host)
  }

  /// Nil if the endpoint serves everything.
  func problem() -> String? {
    guard !host.traits.hasTenants || truth.state.access.isEnabled else { return nil }
    // Behind a proxy with tenants, the health check has no certificate and belongs to no tenant.
    let reportsHealth =
      host.traits.servesHTTP && !(host.traits.hasTenants && (host as? ProxyHost)?.plan.upstream != nil)
    checkConfinement()
    let writes = !host.traits.isReadOnly && host.traits.usesLeasing == world.plan.usesLeasing
    return (read() ?? (writes ? write() : nil) ?? (reportsHealth ? health() : nil) ?? registration()).map {
      "\(host.name) \($0)"
    }
  }

  /// A refusal for lack of a token counts as a result, because authenticating needs a write.
  func read() -> String? {
    // No leasing proxy can have an old value of this key.
    let reply = run { .requestRange(RangeRequest(key: Keys.unused)) }
    if let failure = reply.failure { return failure.needsToken ? nil : "fails a read: \(failure)" }
    return reply.value?.header?.staleSeconds == 0 ? nil : "serves stale data"
  }

  func write() -> String? {
    run { .requestPut(PutRequest(key: Keys.random(), value: Values.next())) }.failure.map {
      "fails a write: \($0)"
    }
  }

  /// A put, or a deletion if the store is full.
  func change() -> String? {
    var failure = run { .requestPut(PutRequest(key: Keys.random(), value: Values.next())) }.failure
    if failure?.message == Failure.noSpace {
      counts.add("liveness checks of a full store")
      failure = run { .requestDeleteRange(DeleteRangeRequest(key: Keys.random())) }.failure
    }
    return failure.map { "fails a write: \($0)" }
  }

  /// Lease IDs are never negative, so a reply says that the lease is gone. Only the leader can say that.
  func renewal() -> String? {
    var stream: Stream?
    defer { stream?.cancel() }
    return caller.renew(-1, on: &stream, timeout: .seconds(8)).failure.map { "fails a renewal: \($0)" }
  }

  func health(_ path: String = "/health") -> String? {
    let stream = caller.fetch("GET", path)
    return stream.failure == nil && stream.status == 200
      ? nil : "fails \(path): \(stream.status) \(String(utf8: stream.body))"
  }

  func isServing() -> Bool {
    let (reply, _): (Reply<HealthCheckResponse>, _) = caller.call(
      "/grpc.health.v1.Health/Check", HealthCheckRequest())
    return reply.value?.status == .serving
  }

  /// A restricted proxy names no member, and a namespace has no v2 keys.
  private func checkConfinement() {
    let hasNamespace = !host.traits.namespace.isEmpty
    guard host.traits.isReadOnly || hasNamespace else { return }
    let list: MemberListResponse? = caller.call("Cluster/MemberList", MemberListRequest()).0.value
    expect(list?.members.contains { $0.id != 0 } != true, "\(host.name) is restricted, but lists the members")
    counts.add("member lists of restricted proxies")
    guard hasNamespace, host.traits.servesHTTP else { return }
    expect(caller.fetch("GET", "/v2/keys/").status != 200, "\(host.name) has a namespace, but serves v2 keys")
  }

  private func registration() -> String? {
    guard (host as? ProxyHost)?.plan.options["resolver-prefix"] != nil else { return nil }
    let list: MemberListResponse? = caller.call("Cluster/MemberList", MemberListRequest()).0.value
    let isListed = list?.members.contains { $0.clientURLs == [host.address] } == true
    return isListed && truth.state.pairs.contains { $0.key.contains(host.address.utf8) }
      ? nil : "is not registered"
  }

  private func run(_ request: () -> RequestOp.Request) -> Reply<TxnResponse> {
    var reply = caller.run(TxnRequest(only: request()), timeout: .seconds(8))
    for _ in 0..<5 where reply.failure?.needsToken == true {
      let revision = truth.state.access.revision
      guard caller.authenticate() else { break }
      reply = caller.run(TxnRequest(only: request()), timeout: .seconds(8))
      // See docs/differences.md: a request fails if users or roles keep changing while it is in progress.
      if reply.failure?.message != Failure.oldToken || truth.state.access.revision == revision { return reply }
    }
    if reply.failure?.blamesEndpoint == true { caller.disconnect() }
    return reply
  }
}
