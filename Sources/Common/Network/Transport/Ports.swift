import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS
import Glibc

/// The listening addresses of a server, what holds for their clients, and how many connections they may have.
final class Ports {
  private let loop: EventLoop
  private let log: Log
  private(set) var all: [Port] = []
  private var listeners: [Listener] = []
  let budget: ConnectionBudget
  /// The budget for ports that clients must not be able to fill up.
  let reserve: ConnectionBudget
  private(set) var isStarted: Bool = false
  private var didWarn: Bool = false
  private let isPeerPort: Bool
  private let proxyProtocol: ProxyProtocolUse
  private let forwardedClient: ForwardedClient
  var clientLimits: ClientLimits?
  let browsers: BrowserHosts
  var peerGate: PeerGate?
  var clientGate: ClientGate?
  private let checksClientAddress: Bool
  /// Nil unless clients with a certificate must connect from an address that it names.
  private(set) lazy var names: ClientNameCache? = checksClientAddress ? ClientNameCache(loop) : nil

  /// - Parameter share: the ports get one of so many parts of the descriptors.
  init(
    _ loop: EventLoop, _ clients: ClientPortSettings, limits: ClientLimits?, checksClientAddress: Bool,
    isPeerPort: Bool, share: Int, log: Log
  ) {
    self.loop = loop
    self.log = log
    self.isPeerPort = isPeerPort
    self.checksClientAddress = checksClientAddress
    proxyProtocol = ProxyProtocolUse(rawValue: clients.proxyProtocol) ?? .off
    forwardedClient = ForwardedClient(clients)
    browsers = BrowserHosts(clients.browserHosts, log: log)
    clientLimits = limits ?? ClientLimits(clients)
    let (forClients, forwarding): (Int, Int) = Self.descriptors
    budget = ConnectionBudget(limit: max(1, forClients / share))
    reserve = ConnectionBudget(
      limit: isPeerPort ? Limits.Server.peerPortConnections + forwarding : Limits.Server.metricsPortConnections)
  }

  /// The descriptors left after files and links: for clients, and for requests that peers forward.
  /// As etcd 3.4: embed/etcd.go, startClientListeners.
  private static var descriptors: (clients: Int, forwarding: Int) {
    guard let all = descriptorLimit else { return (1024, 0) }
    let forwarding: Int = all >= Limits.Server.manyDescriptors ? Limits.Server.forwardingConnections : 0
    return (max(all - Limits.Server.reservedDescriptors - forwarding, 1), forwarding)
  }

  static var descriptorLimit: Int? { softLimit(of: RLIMIT_NOFILE).map { Int(clamping: $0) } }

  /// The address to listen on for `url`. As etcd 3.4, `localhost` is the IPv4 loopback.
  static func address(of url: EndpointURL) throws(ListenError) -> SocketAddress {
    if url.scheme.isUnix { return .unix(url.authority) }
    let host: String = url.host == "localhost" ? "127.0.0.1" : url.host
    guard let port = url.portNumber, let address = SocketAddress(literal: host, port: port) else {
      throw .notAnAddress(url.text)
    }
    return address
  }

  /// Adds the port of one URL. Returns nil if an earlier port serves that URL too.
  func add(_ url: EndpointURL, _ context: ServerContext, _ tls: TLSContext?, isReserved: Bool)
    throws(ListenError) -> Port?
  {
    let address: SocketAddress = try Self.address(of: url)
    // `0.0.0.0` has the port on the IPv6 addresses too, which may be listed beside it.
    let wildcard: Port? = all.first {
      $0.address.isWildcard && $0.address.port == address.port && $0.context === context
    }
    if let wildcard, url.host.contains(":"), url.scheme.isSecure ? wildcard.tls != nil : wildcard.takesPlain {
      return nil
    }
    // A metrics port follows its URL.
    let isGated: Bool = peerGate != nil || clientGate != nil && !isReserved
    let tls: TLSContext? = url.scheme.isSecure || isGated ? peerGate?.server ?? clientGate?.server ?? tls : nil
    // As etcd's cmux: one address may serve http and https. The first byte tells them apart.
    if !isReserved, let port = all.first(where: { $0.address == address && $0.context === context }) {
      port.tls = port.tls ?? tls
      port.takesPlain = port.takesPlain || !url.scheme.isSecure
      return nil
    }
    let port: Port = Port(address, context, tls, isReserved ? reserve : budget, isPeerPort: isPeerPort)
    if !isReserved { port.proxyProtocol = proxyProtocol }
    port.isReserved = isReserved
    if isGated {
      port.takesPlain = !url.scheme.isSecure
      port.peerGate = peerGate
      port.clientGate = clientGate
    }
    all.append(port)
    return port
  }

  func bind(_ port: Port, reusesPort: Bool, onAccept: @escaping (Socket) -> Void) throws(ListenError) {
    do throws(EventError) {
      let listener: Listener = try Listener(loop, port.address, budget: port.budget, reusesPort: reusesPort)
      listener.onAccept = onAccept
      listener.onError = { [log] error in log.paced(by: "\(error)")?(.warning, "\(error)") }
      listeners.append(listener)
    } catch { throw .cannotListen(error) }
  }

  func start() {
    isStarted = true
    for listener in listeners { listener.start() }
  }

  func close() {
    for listener in listeners { listener.close() }
    listeners = []
  }

  /// The client of a new connection. Those of reserved ports have no limits.
  func client(at peer: SocketAddress, certificateName: String, on port: Port) -> ConnectionClient {
    ConnectionClient(
      peer, certificateName: certificateName, limits: port.budget === reserve ? nil : clientLimits,
      forwarded: forwardedClient, at: loop.now)
  }

  /// Warns once when most connections are in use. Warns again only after their number has fallen.
  func watchConnections() {
    let percent: Int = Limits.Server.connectionsWarningPercent
    if !didWarn, budget.used >= budget.limit / 100 * percent {
      log(
        .warning,
        "\(percent)% of the file descriptor limit is used [used = \(budget.used), limit = \(budget.limit)]")
      didWarn = true
    } else if budget.used < budget.limit / 100 * (percent - 10) {
      didWarn = false
    }
  }
}

/// The settings of one listening address.
final class Port {
  let address: SocketAddress
  let context: ServerContext
  let budget: ConnectionBudget
  /// Nil if the port does not use TLS.
  var tls: TLSContext?
  var takesPlain: Bool
  var peerGate: PeerGate?
  var clientGate: ClientGate?
  /// It is for metrics or for peers, not for clients.
  var isReserved: Bool = false
  var proxyProtocol = ProxyProtocolUse.off
  var stalledOutputTime = Limits.Connection.stalledOutputTime

  /// On this port, client connections with open calls may be closed to make place for members.
  let isPeerPort: Bool

  init(
    _ address: SocketAddress, _ context: ServerContext, _ tls: TLSContext?, _ budget: ConnectionBudget,
    isPeerPort: Bool
  ) {
    self.isPeerPort = isPeerPort
    self.address = address
    self.context = context
    self.tls = tls
    self.budget = budget
    takesPlain = tls == nil
  }

  /// The port has a `ClientGate`, and requires TLS at this time.
  var gateRefusesPlain: Bool {
    guard let clientGate else { return false }
    return !takesPlain || clientGate.requiresTLS
  }

  /// Prefers HTTP/1.1, in which a stand-in responds. gRPC clients offer only HTTP/2, and get it.
  private(set) lazy var standInTLS: TLSContext? = tls.map { tls in
    var settings = tls.settings
    settings.protocols = ["http/1.1", "h2"]
    return (try? TLSContext(.server, settings)) ?? tls
  }
}

extension EndpointURL {
  /// Nil if the URL names no address to listen on.
  package var listeningAddress: SocketAddress? { try? Ports.address(of: self) }
}

extension Connection {
  package var isOnClientPort: Bool { !port.isReserved }
}

/// The reason why listening on a URL failed.
package enum ListenError: Error, CustomStringConvertible {
  case notAnAddress(String)
  case cannotListen(EventError)

  package var description: String {
    switch self {
    case .notAnAddress(let url): "expected IP in URL for binding (\(url))"
    case .cannotListen(let error): error.description
    }
  }
}
