// Client: calls the members of a cluster. `Balancer` keeps one HTTP/2 connection to each endpoint and spreads calls over them.
// `Client` retries safe calls, authenticates, and keeps watches and leases across connections.
//
// It runs on one event loop and calls back on it. It may use sockets, timers, the files for TLS, and the resolver's thread. It
// never prints, and never repeats a request that a member may have carried out.
import EtcdBase
import EtcdEvent
import EtcdTLS
import EtcdWire

/// Calls a cluster through its endpoints, with retries, sign-in and deadlines. Several clients may share a router.
package final class Client {
  package let router: any CallRouter
  /// Open calls. Strong references, so that a call goes on when its caller drops it.
  private var live: ObjectTable<RPC> = ObjectTable()
  private var random: SeededRandom
  /// Sent with each call once signed in.
  package var token = ""
  /// Nil unless the owner sets it, because its weak reference slows the connection.
  package var contact: Contact?
  var nextTokenReplacement: Instant?
  /// The password of the last successful login.
  var acceptedPassword: String?
  /// Nil unless `ClientSettings.isLongLived` is set.
  package let longLivedBalancer: Balancer?

  package init(_ router: any CallRouter, contact: Contact? = nil) {
    self.contact = contact
    self.router = router
    longLivedBalancer = router.settings.isLongLived ? router as? Balancer : nil
    random = SeededRandom(seed: router.settings.seed)
  }

  /// Has connections of its own.
  package convenience init(_ loop: EventLoop, _ settings: ClientSettings) throws(ClientError) {
    self.init(try Balancer(loop, settings))
  }

  /// Closing the connections would otherwise fail the open calls, which then use this client.
  deinit {
    for rpc in live.values {
      router.forget(rpc)
      rpc.abandon()
    }
  }

  package var settings: ClientSettings { router.settings }
  package var loop: EventLoop { router.loop }
  package var now: Instant { loop.now }

  /// The TLS context for a connection to `endpoint`; nil for a plain one.
  /// As etcd 3.4: clientv3/client.go, dialWithBalancerCreds.
  package static func context(
    _ settings: ClientSettings, _ endpoint: ClientEndpoint, protocols: [String] = ["h2"]
  ) throws(ClientError) -> TLSContext? {
    var wanted = settings.tls
    switch endpoint.scheme {
    case .http where !settings.encryptsAll: wanted = nil
    case .http, .https, .unixs: wanted = wanted ?? TLSSettings()
    case .unix, nil: break
    }
    guard let wanted else { return nil }
    return try context(wanted, protocols: protocols)
  }

  static func secretContexts(_ settings: ClientSettings, protocols: [String] = ["h2"]) throws(ClientError)
    -> [TLSContext]
  {
    try settings.secretTLS.map { wanted throws(ClientError) in try context(wanted, protocols: protocols) }
  }

  private static func context(_ wanted: TLSSettings, protocols: [String]) throws(ClientError) -> TLSContext {
    var wanted = wanted
    wanted.protocols = protocols
    do throws(TLSError) { return try TLSContext(.client, wanted) } catch { throw .tls(error) }
  }

  /// Opens a call. `onMessage` gets the bytes of each reply, valid during the call only. `onEnd` is called once, after this
  /// method has returned, with nil for success. A unary call sends one message and receives one.
  package func open(
    _ method: EtcdWire.Method, _ options: RPCOptions = RPCOptions(),
    onMessage: @escaping (ByteSpan) -> Void, onEnd: @escaping (RPCFailure?) -> Void
  ) -> RPC {
    var options = options
    options.receiveBytes = min(options.receiveBytes, settings.receiveBytes)
    let rpc = RPC(self, method, options, onMessage: onMessage, onEnd: onEnd)
    live[ObjectIdentifier(rpc)] = rpc
    rpc.startTimer(loop)
    router.open(rpc)
    return rpc
  }

  func forget(_ rpc: RPC) {
    live[ObjectIdentifier(rpc)] = nil
    router.forget(rpc)
  }

  /// Names the endpoints in log lines about attempts.
  var target: String {
    "endpoint://client/\(settings.endpoints.first.map { ClientEndpoint($0).authority } ?? "")"
  }

  /// The wait between attempts of a call, varied by up to 10 %.
  func retryWait() -> TimeSpan {
    TimeSpan(nanoseconds: Limits.Client.retryInterval.nanoseconds / 1_000 * Int64(900 + random.below(200)))
  }

  /// The reasons why calls without a deadline are waiting. Empty while a connection is ready, and before the first attempt.
  package var reasonsToWait: [EndpointFailure] {
    let hasEndless = live.values.contains { $0.isWaiting && $0.options.deadline == nil }
    return hasEndless && !router.hasReady ? router.endpointFailures : []
  }

  /// Ends every connection; open calls fail.
  package func close() { router.close() }
}
