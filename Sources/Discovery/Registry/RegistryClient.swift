import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdSettings
import EtcdTLS
import EtcdWire

/// Finds the first members by a token in v3 keys of another cluster. Blocks its thread, possibly for days.
///
/// As etcd 3.6: server/etcdserver/api/v3discovery/discovery.go.
final class RegistryClient {
  private let settings: RegistrySettings
  private let log: Log
  private let loop = EventLoop()
  private let client: Client
  private var attempts = 0

  /// - Parameter seed: for the random part of waits between attempts.
  init(_ settings: RegistrySettings, seed: UInt64, log: Log) throws(DiscoveryFailure) {
    self.settings = settings
    self.log = log
    do throws(ClientError) { client = try Client(loop, Self.clientSettings(settings, seed: seed)) } catch {
      throw .refused("\(error)")
    }
  }

  deinit { loop.close() }

  private static func clientSettings(_ settings: RegistrySettings, seed: UInt64) -> ClientSettings {
    var client = ClientSettings(endpoints: settings.endpoints)
    client.seed = seed
    client.keepaliveTime = settings.keepAliveTime
    client.keepaliveTimeout = settings.keepAliveTimeout
    if settings.dialTimeout > .zero {
      client.connectWait = .init(longest: settings.dialTimeout, duringOutage: settings.dialTimeout)
    }
    (client.user, client.password) = (settings.user, settings.password)
    if settings.password.isEmpty, let both = settings.user.cut(at: ":") {
      (client.user, client.password) = both
    }
    client.tls = tls(settings)
    return client
  }

  /// As etcd 3.6: client/v3/config.go, newTLSConfig.
  private static func tls(_ settings: RegistrySettings) -> TLSSettings? {
    var tls = TLSSettings(
      certFile: settings.certificateFile, keyFile: settings.keyFile, trustedCAFile: settings.trustedCAFile)
    tls.insecureSkipVerify = settings.skipsVerification
    let isPlain = tls.isEmpty && tls.trustedCAFile.isEmpty && settings.isInsecure && !settings.skipsVerification
    return isPlain ? nil : tls
  }

  // MARK: Steps

  /// Registers a member, or only reads, and waits until all members are registered. Returns them in the form of
  /// `--initial-cluster`.
  func find(_ role: DiscoveryProtocol.Role) throws(DiscoveryFailure) -> String {
    defer { client.close() }
    var id = MemberID.none
    if case .member(let own, let registration, _) = role {
      id = own
      let found = try read()
      if found.members.isFull(size: found.size, without: id) { throw .full }
      try register(found.members.memberKey(id), registration)
    }
    while true {
      var found = try read()
      if id != .none, found.members.isFull(size: found.size, without: id) { throw .full }
      if wait(for: &found) { return try found.members.cluster(size: found.size) }
    }
  }

  private struct Found {
    var size: Int
    var members: Registrations
    var revision: Int64
  }

  /// Reads the cluster's size and the registrations.
  private func read() throws(DiscoveryFailure) -> Found {
    var members = Registrations(token: settings.token)
    let size = try call(EtcdRPC.range, RangeRequest(key: members.sizeKey.bytes), "cluster status check")
    guard let text = size.kvs.first.map({ String(utf8: $0.value) }) else { throw .noSize(members.sizeKey) }
    guard let count = Int(text), (1...Limits.Discovery.members).contains(count) else { throw .badSize(text) }
    let (key, end) = members.memberRange
    let all = try call(EtcdRPC.range, RangeRequest(key: key, rangeEnd: end), "cluster status check")
    for pair in all.kvs { add(pair, to: &members) }
    return Found(size: count, members: members, revision: all.header?.revision ?? 0)
  }

  private func register(_ key: String, _ registration: String) throws(DiscoveryFailure) {
    _ = try call(
      EtcdRPC.put, PutRequest(key: key.bytes, value: registration.bytes), "register member itself")
    note(
      .info, "register member itself successfully", LogField("memberKey", key),
      LogField("memberInfo", registration))
  }

  private func add(_ pair: KeyValue, to members: inout Registrations) {
    let problem = members.add(pair)
    note(
      problem == nil ? .info : .warning, problem ?? "found peer from discovery service",
      LogField("memberKey", String(utf8: pair.key)), LogField("memberInfo", String(utf8: pair.value)))
  }

  /// Waits for the members that are missing. Returns false if the watch has ended: read everything again.
  private func wait(for found: inout Found) -> Bool {
    let (size, revision) = (found.size, found.revision)
    guard found.members.count < size else { return true }
    note(
      .info, "waiting for peers from discovery service", LogField("clusterSize", size),
      LogField("found-peers", found.members.count))
    var events: [KVEvent] = []
    var hasEnded = false
    let stream = WatchStream(client) { _, update in
      switch update {
      case .reply(let reply): events += reply.events
      case .ended: hasEnded = true
      }
    }
    let (key, end) = found.members.memberRange
    _ = stream.watch(WatchCreateRequest(key: key, rangeEnd: end, startRevision: revision + 1))
    while found.members.count < size, !hasEnded {
      loop.turn(waits: true)
      for event in events { if let pair = event.kv { add(pair, to: &found.members) } }
      events = []
    }
    if hasEnded { rest("waiting for other nodes") }
    return found.members.count >= size
  }

  // MARK: Calls

  /// Repeats a call until it succeeds. Fails where waiting does not help.
  private func call<Query: WireMessage, Reply: WireMessage>(
    _ method: Unary<Query, Reply>, _ query: Query, _ step: String
  ) throws(DiscoveryFailure) -> Reply {
    while true {
      var result: Result<Reply, RPCFailure>?
      client.call(method, query, deadline: loop.now + settings.requestTimeout) { result = $0 }
      while result == nil { loop.turn(waits: true) }
      switch result {
      case .success(let reply):
        attempts = 0
        return reply
      case .failure(let failure):
        let isLasting: [StatusCode] = [.permissionDenied, .unauthenticated, .invalidArgument]
        if isLasting.contains(failure.status.code) { throw .refused("\(failure)") }
        note(.warning, "failed to get from discovery service", LogField("error", "\(failure)"))
      case nil: broken("a call without a result")
      }
      rest(step)
    }
  }

  private func rest(_ step: String) {
    attempts += 1
    let pause = retryPause(after: attempts)
    note(
      .warning, "retry connecting to discovery service", LogField("reason", step), LogField("backoff", pause))
    var isOver = false
    let timer: Timer = Timer(loop, after: pause) { isOver = true }
    withExtendedLifetime(timer) { while !isOver { loop.turn(waits: true) } }
  }

  private func note(_ level: LogLevel, _ message: String, _ fields: LogField...) {
    guard log.sink.accepts(level, package: log.package) else { return }
    let token: [LogField] = [
      LogField("discovery-token", settings.token),
      LogField("discovery-endpoints", settings.endpoints.joined(separator: ",")),
    ]
    log.sink.write(level, package: log.package, message: message, fields: token + fields)
  }
}
