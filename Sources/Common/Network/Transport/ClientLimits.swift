import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import Synchronization

/// Limits the requests of each client, over all its connections: how many are open, and how many begin in a second.
///
/// A client is the user whom a certificate names, or else an address. Behind a proxy that shares its connections, many clients look like
/// one, unless the proxy is trusted to name them.
package final class ClientLimits: @unchecked Sendable {
  // `@unchecked` is safe: everything that changes is used only while `lock` is held. The threads of a proxy share the limits.
  private let lock = Mutex(())

  private enum Key: Hashable {
    case user(String)
    case address(Bytes)
  }

  final class Client {
    fileprivate let name: String
    fileprivate var connectionCount = 0
    fileprivate var openCount = 0
    fileprivate var bucket: TokenBucket
    fileprivate var leftAt: Instant

    fileprivate init(_ name: String, perSecond: Int, _ now: Instant) {
      self.name = name
      bucket = TokenBucket(burst: perSecond, perSecond: perSecond, at: now)
      leftAt = now
    }
  }

  private var openRequests: Int
  private var requestsPerSecond: Int
  /// Clients with connections, and those that had one within the last second.
  private var clients: [Key: Client] = [:]
  private var refusedCount = 0
  private var lastRefusal = ""

  /// Nil if nothing is limited.
  init?(_ settings: ClientPortSettings) {
    openRequests = settings.maxOpenRequestsPerClient
    requestsPerSecond = settings.maxRequestsPerSecondPerClient
    if openRequests == 0, requestsPerSecond == 0 { return nil }
  }

  /// Open requests stay counted.
  func update(_ settings: ClientPortSettings, at now: Instant) {
    lock.withLock { _ in
      let rate = settings.maxRequestsPerSecondPerClient
      openRequests = settings.maxOpenRequestsPerClient
      guard exchange(&requestsPerSecond, with: rate) != rate else { return }
      for client in clients.values { client.bucket = TokenBucket(burst: rate, perSecond: rate, at: now) }
    }
  }

  // MARK: Connections

  /// The client of a new connection. `left` must follow.
  func joined(_ peer: SocketAddress, certificateName: String, at now: Instant) -> Client {
    lock.withLock { _ in
      let client = find(peer, certificateName, now)
      client.connectionCount += 1
      return client
    }
  }

  /// Also for a client that a trusted proxy names, with each of its requests.
  func client(at address: SocketAddress, now: Instant) -> Client {
    lock.withLock { _ in find(address, "", now) }
  }

  private func find(_ address: SocketAddress, _ certificateName: String, _ now: Instant) -> Client {
    let key = Self.key(address, certificateName)
    if let client = clients[key] {
      client.leftAt = now
      return client
    }
    let name = certificateName.isEmpty ? address.host : certificateName
    let client = Client(name, perSecond: requestsPerSecond, now)
    clients[key] = client
    return client
  }

  func left(_ client: Client, at now: Instant) {
    lock.withLock { _ in
      client.connectionCount -= 1
      client.leftAt = now
    }
  }

  /// One owner has a whole /64 network of IPv6 addresses.
  private static func key(_ peer: SocketAddress, _ certificateName: String) -> Key {
    if !certificateName.isEmpty { return .user(certificateName) }
    guard case .ip(let bytes, _, _) = peer.kind else { return .address([]) }
    return .address(bytes.count == 4 ? bytes : Bytes(bytes[..<8]))
  }

  // MARK: Requests

  /// Counts a request. Returns the reason if it must be refused.
  func refusal(of client: Client, at now: Instant) -> String? {
    lock.withLock { _ in count(client, now) }
  }

  private func count(_ client: Client, _ now: Instant) -> String? {
    if openRequests > 0, client.openCount >= openRequests {
      return refuse("\(client.name) has \(openRequests) open requests (--max-open-requests-per-client)")
    }
    if requestsPerSecond > 0, !client.bucket.take(at: now) {
      return refuse(
        "\(client.name) sends more than \(requestsPerSecond) requests a second (--max-requests-per-second-per-client)"
      )
    }
    client.openCount += 1
    return nil
  }

  private func refuse(_ reason: String) -> String {
    refusedCount += 1
    lastRefusal = reason
    return reason
  }

  func ended(_ client: Client) { lock.withLock { _ in client.openCount -= 1 } }

  /// Forgets clients that have gone, and logs refusals. Call it once a second: after that time a client has its full rate again.
  func tick(at now: Instant, _ log: Log) { lock.withLock { _ in forgetAndReport(now, log) } }

  private func forgetAndReport(_ now: Instant, _ log: Log) {
    clients = clients.filter {
      $0.value.connectionCount > 0 || $0.value.openCount > 0 || now - $0.value.leftAt < .seconds(1)
    }
    guard refusedCount > 0, log.paced() != nil else { return }
    log(
      .warning,
      "refused \(refusedCount) requests above the limits of their clients; the last one: \(lastRefusal)")
    refusedCount = 0
  }
}

extension Exchange {
  /// Refuses a request that may be sent again. Clients repeat gRPC's UNAVAILABLE and HTTP's 503, and no other code.
  func refuseForNow(_ reason: String) {
    if isGRPC { return replyError(14, "etcdserver: too many requests: \(reason)") }
    respond(
      503, ["content-type": "text/plain; charset=utf-8", "retry-after": "1"],
      body: "too many requests: \(reason)\n".bytes)
  }
}
