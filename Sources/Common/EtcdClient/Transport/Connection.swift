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
  private typealias Transport = HTTP2ClientTransport.Posix

  let endpoint: Endpoint
  private let transport: Transport

  /// Reads the certificates, but does not connect before `run`.
  init(to endpoint: Endpoint, tls: Etcd.TLS?) throws(EtcdError) {
    self.endpoint = endpoint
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
    config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
      channel.eventLoop.makeCompletedFuture {
        let pipeline = channel.pipeline.syncOperations
        let tls = try? pipeline.handler(type: NIOSSLClientHandler.self)
        try pipeline.addHandler(PingPacer(), position: tls.map { .after($0) } ?? .first)
      }
    }
    let security: Transport.TransportSecurity =
      endpoint.usesTLS ? try Self.security(tls ?? Etcd.TLS()) : .plaintext
    do { transport = try Transport(target: target, transportSecurity: security, config: config) } catch {
      throw EtcdError(
        .tls, "the certificates cannot be used; check that the key belongs to the certificate: \(error)")
    }
  }

  /// Throws if a file cannot be loaded.
  static func check(_ tls: Etcd.TLS) throws(EtcdError) {
    guard (tls.certificateFile == nil) == (tls.keyFile == nil) else {
      throw EtcdError(.invalidArgument, "a client certificate needs both certificateFile and keyFile")
    }
    for path in [tls.caFile, tls.certificateFile].compactMap(\.self)
    where (try? NIOSSLCertificate.fromPEMFile(path))?.first == nil {
      throw EtcdError(.tls, "\(path) cannot be read, or contains no PEM certificate")
    }
    if let path = tls.keyFile, (try? NIOSSLPrivateKey(file: path, format: .pem)) == nil {
      throw EtcdError(.tls, "\(path) cannot be read, or contains no unencrypted PEM private key")
    }
  }

  private static func security(_ tls: Etcd.TLS) throws(EtcdError) -> Transport.TransportSecurity {
    try check(tls)
    return .tls {
      if let path = tls.caFile { $0.trustRoots = .certificates([.file(path: path, format: .pem)]) }
      if let certificate = tls.certificateFile, let key = tls.keyFile {
        ($0.certificateChain, $0.privateKey) = (
          [.file(path: certificate, format: .pem)], .file(path: key, format: .pem)
        )
      }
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
    var options = CallOptions.defaults
    // The transport applies this limit to responses too.
    options.maxRequestMessageBytes = ClientLimits.messageBytes
    let message: Transport.Bytes = try ProtobufSerializer().serialize(request)
    return try await transport.withStream(descriptor: rpc.method, options: options) { stream, _ in
      guard progress.beginSending() else { throw CancellationError() }
      // A server that refuses the call may close the stream first. The responses then have the reason.
      try? await stream.outbound.write(contentsOf: [.metadata(metadata), .message(message)])
      if rpc.method.type != .bidirectionalStreaming { await stream.outbound.finish() }
      var responses = Responses<Response>(parts: stream.inbound.makeAsyncIterator(), progress: progress)
      return try await read(&responses)
    }
  }
}

/// The responses of one call.
struct Responses<Response: Message> {
  fileprivate var parts: HTTP2ClientTransport.Posix.Inbound.AsyncIterator
  fileprivate let progress: AttemptProgress

  /// Nil at the successful end of the call.
  mutating func next() async throws -> Response? {
    while let part = try await parts.next() {
      switch part {
      case .metadata: continue
      case .message(let bytes): return try ProtobufDeserializer().deserialize(bytes)
      case .status(let status, _):
        if status.code == .ok { return nil }
        throw CallError(code: status.code, message: status.message)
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
