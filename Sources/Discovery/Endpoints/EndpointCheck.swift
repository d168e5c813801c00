import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS
import EtcdTransport

/// Checks that an endpoint accepts a connection and shows a valid certificate. As etcd 3.4: pkg/transport/tls.go, ValidateSecureEndpoints,
/// where a TCP connection is enough.
final class EndpointCheck: OutgoingConnectionOwner {
  private let loop: EventLoop
  private var connection: OutgoingConnection?
  private var timer: Timer?
  private var done: ((String?) -> Void)?

  /// Calls `done` once, never before `init` returns, with the problem or nil. Keep the check until then.
  init(
    _ loop: EventLoop, _ resolver: Resolver, _ tls: TLSContext, host: String, port: UInt16,
    _ done: @escaping (String?) -> Void
  ) {
    self.loop = loop
    self.done = done
    timer = Timer(loop, after: Limits.Discovery.endpointCheckTime) { [weak self] in
      self?.end(self?.connection?.rejectedAttempt?.isPeerVerified == true ? nil : "i/o timeout")
    }
    connection = OutgoingConnection(
      to: .tcp(host: host, port: port), .init(.http1, dialTimeout: Limits.Discovery.endpointCheckTime),
      tls: tls,
      loop: loop, resolver: resolver, owner: self)
  }

  deinit { connection?.close() }

  private func end(_ problem: String?) {
    timer = nil
    connection?.close()
    done.take()?(problem)
  }

  // Posted, so that the end of the handshake is sent first. Members log a handshake that breaks off.
  func outgoingReady(_ connection: OutgoingConnection) { loop.post { [weak self] in self?.end(nil) } }

  func outgoingFreed(_ connection: OutgoingConnection) {}

  func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    // The endpoint may require a client certificate, which this check does not need to have.
    if connection.isPeerVerified { return end(nil) }
    if case .tls(let error) = failure { return end("\(error)") }
    end(connection.isConnected ? failure.description : "failed to dial (\(failure))")
  }
}
