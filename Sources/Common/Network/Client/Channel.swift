import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdTransport

/// Receives the events of a channel.
package protocol ChannelOwner: AnyObject {
  /// Calls may be opened.
  func channelReady(_ channel: Channel)
  /// The attempt to connect failed, or a ready connection ended. `reason` is grpc's wording.
  func channelEnded(_ channel: Channel, wasReady: Bool, reason: String)
}

/// The connection to one endpoint. Each `connect` makes one attempt.
///
/// With HTTP/2 it is ready once the server has sent its settings, as in grpc-go. With HTTP/1.1 it is ready as soon as it is
/// connected.
///
/// Many properties: half of them are the fixed settings that each new attempt needs.
package final class Channel: CallConnection {
  /// Index among its owner's endpoints.
  package internal(set) var index: Int
  package let endpoint: ClientEndpoint
  private let loop: EventLoop
  private unowned let resolver: Resolver
  private weak var owner: (any ChannelOwner)?
  private lazy var unownedSelf = UnownedReference(self)
  private let tls: TLSContext?
  /// See `ClientSettings.secretTLS`.
  private let secretTLS: [TLSContext]
  /// What the present attempt has left of `secretTLS`. The first is in use.
  private(set) var untriedSecretTLS: ArraySlice<TLSContext> = []
  /// The present attempt has fallen back because the server hung up in the handshake. A plain port of Go etcd does that, but so does a
  /// member that restarts. If the server then asks for TLS, the next attempt will succeed.
  private(set) var followsHangUp: Bool = false
  private let keepalive: Keepalive
  private let version: ClientConnection.Version

  /// If set, it is dialed in place of the addresses of the endpoint's name.
  var pinnedAddress: SocketAddress?

  /// For a long-lived `Balancer`: when calls last moved away from this channel.
  var leftAt: Instant?
  let silence: SilenceCheck = SilenceCheck()

  package private(set) var isReady = false
  /// The reason why the last attempt to connect failed; nil after a success.
  package private(set) var failure: EndpointFailure?
  /// The server has replied in TLS.
  private(set) var didMeetTLS = false
  private var connection: OutgoingConnection?
  private var connectTimer: Timer?
  private var ticker: Timer?

  package init(
    _ index: Int, _ endpoint: ClientEndpoint, _ loop: EventLoop, _ resolver: Resolver, tls: TLSContext?,
    secretTLS: [TLSContext] = [], keepalive: Keepalive = .off, version: ClientConnection.Version = .http2,
    owner: any ChannelOwner
  ) {
    self.index = index
    self.endpoint = endpoint
    self.loop = loop
    self.resolver = resolver
    self.tls = tls
    self.secretTLS = secretTLS
    self.keepalive = keepalive
    self.version = version
    self.owner = owner
  }

  deinit {
    unownedSelf.cut()
    close()
  }

  package var isSecure: Bool { tls != nil || !untriedSecretTLS.isEmpty }
  /// The validity of the server's certificate; nil without one.
  package var certificate: CertificateValidity? { connection?.certificate }

  /// The server's address; nil until it is connected, and for a unix socket.
  var address: SocketAddress? { endpoint.isUnixSocket ? nil : connection?.address }

  var lastReceived: Instant? { connection?.lastReceived }
  var hasCalls: Bool { connection?.callCount ?? 0 > 0 }

  package func open(_ method: String, timeout: TimeSpan?, metadata: HeaderList, _ handler: any CallHandler)
    -> Call?
  {
    let scheme: String = isSecure ? "https" : "http"
    return open(
      .grpc(method, authority: endpoint.requestAuthority, scheme: scheme, timeout: timeout, metadata: metadata),
      handler)
  }

  package func open(_ request: Request, _ handler: any CallHandler) -> Call? {
    isReady ? connection?.open(request, handler) : nil
  }

  package func connect() {
    guard connection == nil else { return }
    untriedSecretTLS = secretTLS[...]
    followsHangUp = false
    dial()
  }

  private func dial() {
    var settings = OutgoingConnection.Settings(version, dialTimeout: Limits.Client.connectTimeout)
    settings.keepalive = keepalive
    settings.awaitsSettings = version == .http2
    let tls: TLSContext? = untriedSecretTLS.first ?? tls
    connection =
      if let pinnedAddress {
        OutgoingConnection(to: [pinnedAddress], of: endpoint.host, settings, tls: tls, loop: loop, owner: self)
      } else {
        OutgoingConnection(
          to: endpoint.destination, settings, tls: tls, loop: loop, resolver: resolver, owner: self)
      }
    connectTimer = Timer(loop, after: Limits.Client.connectTimeout) { [unownedSelf] in
      unownedSelf.target?.end("connection error: desc = \"transport: timed out\"", .unreachable)
    }
    guard !untriedSecretTLS.isEmpty else { return }
    // A name with a dead address would otherwise delay the fallback until the timeout.
    ticker = Timer(loop, every: Limits.Client.fallbackTime) { [unownedSelf] in
      guard let channel = unownedSelf.target, let attempt = channel.connection?.rejectedAttempt else { return }
      _ = withExtendedLifetime(channel.ticker) { channel.fallBack(from: attempt) }
    }
  }

  /// Dials again if the handshake has failed because the server is not of the kind that the present context is for. No request was sent.
  private func fallBack(from attempt: OutgoingConnection) -> Bool {
    guard !untriedSecretTLS.isEmpty, !attempt.isPeerVerified else { return false }
    switch attempt.failure {
    case .tls(let error) where error.secretAuthority != nil:
      guard error.secretAuthority == .peer, untriedSecretTLS.count > 1 else { return false }
      untriedSecretTLS.removeFirst()
    case .tls, .lost, .writeFailed:
      guard tls != nil || endpoint.scheme?.isSecure != true else { return false }
      untriedSecretTLS = []
      followsHangUp = if case .tls = attempt.failure { false } else { true }
    default: return false
    }
    close()
    dial()
    return true
  }

  /// Gives up a server that cannot serve, if the endpoint has another address to try. Open calls continue.
  func leaveAddress() -> Bool {
    guard isReady, let connection, connection.avoidAddress() else { return false }
    connection.drain()
    return true
  }

  /// Closes the connection when its open calls have ended.
  func drain() {
    if silence.isSilent(self) { connection?.avoidAddress() }
    silence.cancel()
    connection?.drain()
  }

  /// Ends without an event; open calls fail.
  package func close() {
    isReady = false
    connectTimer = nil
    ticker = nil
    connection.take()?.close()
  }

  private func end(_ reason: String, _ cause: EndpointFailure.Cause) {
    let wasReady = isReady
    failure = wasReady ? nil : endpointFailure(cause, reason)
    close()
    owner?.channelEnded(self, wasReady: wasReady, reason: reason)
  }

  private func endpointFailure(_ cause: EndpointFailure.Cause, _ reason: String) -> EndpointFailure {
    var failure = EndpointFailure(endpoint: endpoint.text, cause: cause, reason: reason)
    if let files = tls?.settings { failure.usesTLSFiles = !files.isEmpty || !files.trustedCAFile.isEmpty }
    return failure
  }

  /// The state of an attempt that is under way; nil without one.
  var pendingFailure: EndpointFailure? {
    guard let connection, !isReady else { return nil }
    if let failure = connection.rejectedAttempt?.failure {
      let reason = failure.grpcText(authority: endpoint.authority, wasReady: false)
      return endpointFailure(.init(failure), reason)
    }
    let addresses = connection.pendingAddresses.map(\.description).sorted().joined(separator: ", ")
    let silence = addresses.isEmpty ? "no answer yet" : "no answer yet from \(addresses)"
    return connection.isConnected
      ? EndpointFailure(endpoint: endpoint.text, cause: .silent, reason: "connected, \(silence)")
      : EndpointFailure(endpoint: endpoint.text, cause: .unreachable, reason: "dial tcp: \(silence)")
  }
}

extension Channel: OutgoingConnectionOwner {
  package func outgoingReady(_ connection: OutgoingConnection) {
    isReady = true
    didMeetTLS = isSecure
    failure = nil
    connectTimer = nil
    ticker = Timer(loop, every: .seconds(1)) { [unownedSelf] in
      guard let channel = unownedSelf.target else { return }
      channel.connection?.tick(at: channel.loop.now)
    }
    owner?.channelReady(self)
  }

  package func outgoingFreed(_ connection: OutgoingConnection) {}

  package func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    if fallBack(from: connection) { return }
    if followsHangUp, case .expectsTLS = failure { return end("the connection ended", .hungUp) }
    didMeetTLS = didMeetTLS || connection.isEncrypted
    if case .tls(let error) = failure { didMeetTLS = error.cause != .notTLS }
    end(failure.grpcText(authority: endpoint.authority, wasReady: isReady), EndpointFailure.Cause(failure))
  }
}

extension ConnectionFailure {
  /// As grpc-go: internal/transport/http2_client.go, newHTTP2Client.
  ///
  /// - Parameter tlsFailure: a longer text for an error of TLS.
  package func grpcText(authority: String, wasReady: Bool, tlsFailure: String? = nil) -> String {
    let text =
      switch self {
      case .missingPort: "Error while dialing dial tcp: address \(authority): missing port in address"
      case .unknownHost, .notConnected: "Error while dialing \(self)"
      case .tls(let error) where error.isOfUnknownSecret && tlsFailure == nil:
        "authentication handshake failed: \(error) (the CA of a join secret that this side does not trust)"
      case .tls(let error): "authentication handshake failed: \(tlsFailure ?? error.description)"
      case .expectsTLS, .notHTTP2: "the server speaks no HTTP/2 without TLS"
      case .lost where wasReady, .finished, .closed: ""
      case .lost(0): "EOF"
      case .lost(let code): systemText(code)
      case .writeFailed, .notServing: "\(self)"
      }
    return text.isEmpty ? "transport is closing" : "connection error: desc = \"transport: \(text)\""
  }
}

extension EndpointFailure.Cause {
  init(_ failure: ConnectionFailure) {
    switch failure {
    case .missingPort: self = .malformed
    case .unknownHost: self = .unknownHost
    case .notConnected(let error): self = .init(error)
    case .tls(let error): self = error.isOfUnknownSecret ? .unknownSecret : .tls(error.cause)
    case .expectsTLS: self = .wantsTLS
    case .notHTTP2: self = .notGRPC
    case .lost: self = .hungUp
    case .notServing: self = .notServing
    case .writeFailed, .finished, .closed: self = .other
    }
  }
}

extension TLSError {
  fileprivate var isOfUnknownSecret: Bool { cause == .unknownAuthority && secretAuthority != nil }
}

extension ClientEndpoint {
  var destination: OutgoingConnection.Destination {
    isUnixSocket ? .unixSocket(path: authority) : .tcp(host: host, port: port)
  }
}
