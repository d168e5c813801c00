import Base
import Client
import Event
import HTTP
import Wire

/// The gRPC proxy's connections to the members. It stays connected to all of them, and uses no connection that leads back to the proxy.
final class MemberPool {
  let balancer: Balancer
  /// For the proxy's own calls.
  let client: Client
  /// The longest messages of calls.
  let limits: MessageLimits
  let via: ViaMark
  /// Called with each connection to a former member once another member is connected.
  var onLeft: ((Channel) -> Void)?
  /// `--endpoints-auto-sync-interval`.
  var sync: EndpointSync?
  private let log: Log
  private var checks: [ObjectIdentifier: LoopCheck] = [:]
  private var downstream = DownstreamProxies()
  private var checkTimer: Timer?
  /// Endpoints whose outage has been logged.
  private var silent: Set<String> = []

  init(
    _ loop: EventLoop, _ settings: ClientSettings, limits: MessageLimits, via: ViaMark = ViaMark(), log: Log
  ) throws(ClientError) {
    self.limits = limits
    self.via = via
    self.log = log
    var settings = settings
    settings.staysConnected = true
    settings.checksHealth = true
    // Pings a member that sends nothing for this long while calls are open.
    settings.keepaliveTime = max(settings.keepaliveTime, Limits.Client.pingInterval)
    settings.firstBackoffSeconds = Limits.GRPCProxy.firstBackoffSeconds
    settings.longestBackoffSeconds = Limits.GRPCProxy.backoffSeconds
    settings.connectWait = .init(
      longest: Limits.GRPCProxy.connectWaitTime, duringOutage: Limits.GRPCProxy.outageWaitTime)
    balancer = try Balancer(loop, settings)
    client = Client(balancer)
    balancer.observer = self
    checkTimer = Timer(loop) { [unowned self] in
      balancer.checkAgain()
      checkTimer?.once(after: Limits.GRPCProxy.loopCheckInterval)
    }
    checkTimer?.once(after: Limits.GRPCProxy.loopCheckInterval)
    balancer.watchReloads { error in
      log(
        .warning, "the changed key pair cannot be used, the former stays in use", LogField("error", "\(error)"))
    }
  }

  var loop: EventLoop { balancer.loop }

  /// Makes a unary call of the proxy itself, once: anonymous, or with the token in a client's `metadata`. Calls `done` once, after
  /// this method has returned.
  func call(
    _ path: String, _ message: some WireMessage, metadata: HeaderList = HeaderList(), timeout: TimeSpan,
    _ done: @escaping (Result<Bytes, RPCStatus>) -> Void
  ) {
    guard let method = Wire.Method.at(path) else { broken("no method \(path)") }
    let options = RPCOptions(
      deadline: loop.now + timeout, receiveBytes: limits.receive, metadata: metadata)
    client.attempt(method, message.encoded(), options) { done($0.mapError(\.status)) }
  }

  /// Installs other members, from DNS. New calls go only to these. Open calls to former members may go on for
  /// `Limits.Client.removedEndpointTime`. Then they end, and clients open them elsewhere.
  func replace(_ endpoints: [String]) throws(ClientError) {
    guard endpoints != balancer.endpoints.map(\.name) else { return }
    try balancer.replace(endpoints)
    silent.formIntersection(endpoints)
    log(.info, "members changed", LogField("endpoints", .texts(endpoints)))
    loop.post { [weak self] in self?.reportLeft() }
  }

  private func reportLeft() {
    guard balancer.hasReady else { return }
    for channel in balancer.leavingChannels { onLeft?(channel) }
  }

  /// Another proxy has checked its connection to this one, with these headers.
  func checked(by headers: HeaderList) {
    // Connections that were in order may now be a part of a loop. Those that are being checked must be done.
    if downstream.note(headers, now: loop.now) { checkTimer?.once(after: Limits.GRPCProxy.loopCheckPause) }
  }

  /// Closes every connection. Open calls fail.
  func close() {
    checkTimer = nil
    checks = [:]
    balancer.close()
  }
}

extension MemberPool: BalancerObserver {
  func check(_ channel: Channel, _ done: @escaping (String?) -> Void) {
    if let check = checks[ObjectIdentifier(channel)], !check.isLost { return }
    checks[ObjectIdentifier(channel)] = LoopCheck(loop, channel, via, downstream) { [weak self] isLoop in
      // Posted: the connection is still at work.
      self?.loop.post { [weak self] in
        guard self?.checks.removeValue(forKey: ObjectIdentifier(channel)) != nil else { return }
        done(isLoop ? ViaMark.refusal : nil)
      }
    }
  }

  func connected(_ channel: Channel) {
    silent.remove(channel.endpoint.text)
    log(.info, "connected to a member", LogField("endpoint", channel.endpoint.text))
    reportLeft()
  }

  func healthChanged(_ channel: Channel, problem: String?) {
    let endpoint: LogField = LogField("endpoint", channel.endpoint.text)
    guard let problem else { return log(.info, "a member serves again", endpoint) }
    log(.warning, "a member gets no calls while others serve", endpoint, LogField("error", problem))
  }

  func failed(_ channel: Channel, _ reason: String) {
    checks[ObjectIdentifier(channel)] = nil
    // Log each outage once, not each attempt.
    guard silent.insert(channel.endpoint.text).inserted else { return }
    log(
      .warning, "no connection to a member", LogField("endpoint", channel.endpoint.text),
      LogField("error", reason))
  }
}
