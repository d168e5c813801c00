import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import NIOCore
import NIOSSL
import SwiftProtobuf

/// One HTTP/2 connection to an endpoint.
///
/// Calls use the transport directly instead of a `GRPCClient`. Only the transport shows whether a failed call had been sent, which decides
/// whether a write may be retried.
final class Connection: Sendable {
  typealias Transport = HTTP2ClientTransport.Posix

  let endpoint: Endpoint
  let lane: Route.Lane
  let openedAt: ContinuousClock.Instant = .now
  let inflow: InflowMeter = InflowMeter()
  private let resolver: SingleAddressResolver
  private let transport: Transport

  /// Does not connect before `run`.
  init(to endpoint: Endpoint, lane: Route.Lane, on thread: ClientThread, tls: Etcd.TLS?, addresses: AddressBook)
    throws(EtcdError)
  {
    self.endpoint = endpoint
    self.lane = lane
    resolver = SingleAddressResolver(endpoint, book: addresses)
    var registry = NameResolverRegistry.defaults
    registry.removeFactory(ofType: NameResolvers.DNS.self)
    registry.registerFactory(resolver)
    let target: any ResolvableTarget =
      switch endpoint.address {
      case .name(let host, let port): .dns(host: host, port: port)
      case .ipv4(let host, let port): .ipv4(address: host, port: port)
      case .ipv6(let host, let port): .ipv6(address: host, port: port)
      case .socket(let path): .unixDomainSocket(path: path, authority: "localhost")
      }
    var config = Transport.Config.defaults
    config.http2.authority = tls?.serverName
    config.connection.maxIdleTime = ClientLimits.idleTime
    config.connection.keepalive = .init(
      time: ClientLimits.pingInterval, timeout: ClientLimits.pingTimeout, allowWithoutCalls: false)
    // Coalescing would delay every lone request by a timer.
    config.connection.flushCoalescing = nil
    config.channelDebuggingCallbacks.onCreateTCPConnection = { [inflow] in
      Self.prepare($0, for: endpoint, tls: tls ?? Etcd.TLS(), inflow: inflow)
    }
    do {
      transport = try Transport(
        target: target, transportSecurity: endpoint.usesTLS ? .customSecure : .plaintext, config: config,
        resolverRegistry: registry, eventLoopGroup: thread.loop)
    } catch { throw EtcdError(.invalidArgument, "the endpoint \(endpoint) cannot be used: \(error)") }
  }

  var route: Route { Route(lane: lane, target: endpoint) }
  var location: Location { resolver.location }

  /// The library adds TLS itself, because grpc-swift has no setting for signature algorithms, and would keep the first certificates when it
  /// reconnects.
  private static func prepare(
    _ channel: any Channel, for endpoint: Endpoint, tls: Etcd.TLS, inflow: InflowMeter
  ) -> EventLoopFuture<
    Void
  > {
    let setup = channel.eventLoop.makePromise(of: TLSSetup?.self)
    if endpoint.usesTLS {
      Task(executorPreference: ClientThread.credentials) {
        setup.completeWith(await Result(awaiting: { try await TLSSetup(tls, for: endpoint) }))
      }
    } else {
      setup.succeed(nil)
    }
    return setup.futureResult.flatMapThrowing { setup in
      try channel.pipeline.syncOperations.addHandlers([inflow, PingPacer()], position: .first)
      if let setup { try channel.pipeline.syncOperations.addHandler(setup.makeHandler(), position: .first) }
    }
  }

  /// Keeps the connection open until the task is cancelled.
  func run() async {
    try? await transport.connect()
  }

  func send<Request, Response, Value: Sendable>(
    _ rpc: RPC<Request, Response>, _ request: Request, token: String?, progress: AttemptProgress,
    _ read: (inout Responses<Response>) async throws -> Value
  ) async throws -> Value {
    var metadata = Metadata()
    if rpc.requiresLeader { metadata.addString("true", forKey: "hasleader") }
    if let token { metadata.addString(token, forKey: "token") }
    CallSpan.injectCurrent(into: &metadata)
    var options = CallOptions.defaults
    // The transport applies this limit to responses too.
    options.maxRequestMessageBytes = ClientLimits.messageBytes
    let message: Transport.Bytes = try ProtobufSerializer().serialize(request)
    return try await transport.withStream(descriptor: rpc.method, options: options) { stream, _ in
      guard progress.beginSending() else { throw CancellationError() }
      // A server that refuses the call may close the stream first. The responses then have the reason.
      try? await stream.outbound.write(contentsOf: [.metadata(metadata), .message(message)])
      if rpc.method.type != .bidirectionalStreaming { await stream.outbound.finish() }
      var responses = Responses<Response>(
        stream: CallStream(connection: self, requests: stream.outbound),
        parts: stream.inbound.makeAsyncIterator(), progress: progress)
      return try await read(&responses)
    }
  }
}

/// The HTTP/2 stream of one call.
struct CallStream: Sendable {
  let connection: Connection
  fileprivate let requests: Connection.Transport.Outbound

  /// Sends a further request of a bidirectional call. If the stream has failed, its responses have the reason.
  func send(_ request: some Message) async {
    try? await requests.write(.message(ProtobufSerializer().serialize(request)))
  }
}

/// The responses of one call.
struct Responses<Response: Message> {
  let stream: CallStream
  fileprivate var parts: HTTP2ClientTransport.Posix.Inbound.AsyncIterator
  fileprivate let progress: AttemptProgress

  /// Nil at the successful end of the call.
  mutating func next() async throws -> Response? {
    while let part = try await parts.next() {
      switch part {
      case .metadata: progress.noteResponse()
      case .message(let bytes): return try ProtobufDeserializer().deserialize(bytes)
      case .status(let status, let trailers):
        if status.code == .ok { return nil }
        throw CallError(
          code: status.code, message: status.message,
          isUnsent: trailers[stringValues: "x-etcd-unsent"].contains("true"))
      }
    }
    throw CallError(code: .unavailable, message: "the connection was closed")
  }

  /// The response of a unary call. It waits for the status, because closing the stream earlier would reset it.
  mutating func single() async throws -> Response {
    guard let response = try await next() else {
      throw CallError(code: .unavailable, message: "the call ended without a response")
    }
    _ = try await next()
    return response
  }

  /// Lifts the timeout of a streaming call. From here on, a failure is thrown instead of retried.
  func establish() throws { if !progress.establish() { throw CancellationError() } }
}
