import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdUpstream
import EtcdWire

/// Registers the proxy under `--resolver-prefix` with a lease, and knows all proxies that are registered there.
/// As etcd 3.4: proxy/grpcproxy/register.go and cluster.go, with the values of clientv3/naming.
final class Registration {
  struct Proxy: Equatable {
    var address: String
    var name: String
  }

  private let client: Client
  private let prefix: Bytes
  private let address: String
  private let ttl: Int64
  private let log: Log
  private var lease: Int64 = 0
  private var keeper: LeaseKeeper?
  private var timer: Timer?
  private var followTimer: Timer?
  private var watch: WatchStream?
  private var known: [Key: Proxy] = [:]
  private var isOver = false
  private var backoff: Backoff = Backoff(every: Limits.GRPCProxy.registrationRetryInterval)
  private var followBackoff: Backoff = Backoff(every: Limits.GRPCProxy.registrationRetryInterval)

  /// - Parameter prefix: with the name space in front.
  init(_ client: Client, prefix: Bytes, address: String, ttl: Int, log: Log) {
    self.client = client
    self.prefix = prefix
    self.address = address
    self.ttl = Int64(ttl)
    self.log = log
  }

  /// All registered proxies, sorted by address.
  var proxies: [Proxy] { known.values.sorted { $0.address < $1.address } }

  func start() {
    register()
    follow()
  }

  // MARK: Registering

  private func register() {
    client.call(EtcdRPC.leaseGrant, LeaseGrantRequest(ttl: ttl), deadline: deadline) { [weak self] result in
      guard let self, !isOver else { return }
      switch result {
      case .success(let reply): put(reply.id)
      case .failure(let failure): retry("failed to create a session", failure.description)
      }
    }
  }

  private func put(_ lease: Int64) {
    self.lease = lease
    let request = PutRequest(key: prefix + "/\(address)".bytes, value: value.bytes, lease: lease)
    client.call(EtcdRPC.put, request, deadline: deadline) { [weak self] result in
      guard let self, !isOver else { return }
      switch result {
      case .success:
        backoff.reset()
        log(.info, "registered \(goQuoted(address)) with \(ttl)-second lease")
        keeper = LeaseKeeper(
          client, lease, onReply: { _ in },
          onEnd: { [weak self] in
            self?.retry("session expired; possible network partition or server restart", "")
          })
      case .failure(let failure): retry("failed to register", failure.description)
      }
    }
  }

  private func retry(_ problem: String, _ reason: String) {
    guard !isOver else { return }
    log.paced(by: problem + reason)?(.warning, problem, LogField("error", reason))
    keeper = nil
    timer = retryTimer(&backoff, reason) { $0.register() }
  }

  private func retryTimer(_ backoff: inout Backoff, _ reason: String, _ work: @escaping (Registration) -> Void)
    -> Timer
  {
    let pause = backoff.failed(at: client.now, isRefusal: RPCStatus.needsOperator(reason))
    return Timer(client.loop, after: pause) { [weak self] in self.map(work) }
  }

  private var deadline: Instant { client.now + Limits.GRPCProxy.connectWaitTime }

  /// The form of clientv3/naming.
  private var value: String {
    let name = "{\"name\":\(goQuoted(System.current.hostName))}"
    return "{\"Op\":0,\"Addr\":\(goQuoted(address)),\"Metadata\":\(goQuoted(name))}"
  }

  /// Removes the registration, so that no new clients come. Calls `done` once.
  func revoke(_ done: @escaping () -> Void) {
    isOver = true
    keeper.take()?.cancel()
    timer = nil
    watch = nil
    guard lease != 0 else { return client.loop.post(done) }
    client.call(EtcdRPC.leaseRevoke, LeaseRevokeRequest(id: lease), deadline: client.now + .seconds(1)) { _ in
      done()
    }
  }

  // MARK: All proxies

  /// The watch would stay silent in another history. The lease's keeper notices by itself if the registration is gone.
  func followAgain() {
    guard watch != nil else { return }
    watch = nil
    follow()
  }

  private func follow() {
    let (key, end) = (prefix + [0x2F], RangeEnd.ofPrefix(prefix + [0x2F]))
    client.call(EtcdRPC.range, RangeRequest(key: key, rangeEnd: end), deadline: deadline) {
      [weak self] result in
      guard let self, !isOver else { return }
      switch result {
      case .failure(let failure): followTimer = retryTimer(&followBackoff, failure.description) { $0.follow() }
      case .success(let reply):
        followBackoff.reset()
        known = [:]
        for pair in reply.kvs { known[Key(pair.key)] = Self.proxy(pair.value) }
        watch(key, end, from: (reply.header?.revision ?? 0) + 1)
      }
    }
  }

  private func watch(_ key: Bytes, _ end: Bytes, from revision: Int64) {
    let stream = WatchStream(client) { [weak self] _, news in
      guard let self, !isOver else { return }
      switch news {
      case .reply(let reply):
        for event in reply.events {
          guard let pair = event.kv else { continue }
          known[Key(pair.key)] = event.type == .delete ? nil : Self.proxy(pair.value)
        }
      case .ended: client.loop.post { [weak self] in self?.follow() }
      }
    }
    _ = stream.watch(WatchCreateRequest(key: key, rangeEnd: end, startRevision: revision))
    watch = stream
  }

  static func proxy(_ value: Bytes) -> Proxy? {
    guard let json = try? JSONValue(parsing: value), let address = json["Addr"]?.string else { return nil }
    let metadata: JSONValue? = json["Metadata"]?.string.flatMap { try? JSONValue(parsing: $0) }
    return Proxy(address: address, name: metadata?["name"]?.string ?? "")
  }
}
