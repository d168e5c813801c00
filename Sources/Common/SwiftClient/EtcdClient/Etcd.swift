import Logging
import SwiftProtobuf

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// A client of an etcd cluster.
///
/// Create one for the lifetime of your application, and share it between tasks. Copies, including those from ``namespace(_:)`` and
/// ``timeout(_:)``, use the same connections.
///
/// Calls throw ``EtcdError``, or `CancellationError` if their task is cancelled. They fail over between endpoints until the timeout, but a
/// write is sent again only if the earlier attempt certainly had no effect.
public struct Etcd: Sendable {
  let caller: Caller
  private(set) var keySpace: KeySpace = KeySpace()
  private(set) var timeout: Duration
  private(set) var lane: Route.Lane = .calls

  /// Creates a client that you ``close()`` yourself. ``withEtcdClient(endpoints:tls:credentials:options:isolation:_:)`` describes the
  /// parameters.
  ///
  /// - Throws: ``EtcdError`` if an endpoint is malformed, or a certificate or key cannot be loaded.
  public init(
    endpoints: Endpoints, tls: TLS? = nil, credentials: Credentials? = nil, options: Options = Options()
  ) throws {
    self.init(
      try Caller(endpoints: endpoints, tls: tls, credentials: credentials, options: options),
      timeout: options.timeout)
  }

  init(_ caller: Caller, timeout: Duration) {
    self.caller = caller
    self.timeout = timeout
  }

  /// The URLs of the endpoints that the client knows now, including discovered ones.
  public var endpoints: [String] { caller.pool.endpoints.map(\.description) }

  /// Closes the connections. Pending and later calls fail, on all copies of this client.
  public func close() async { await caller.close() }

  /// Returns a client that adds `prefix` to every key, and removes it from the results.
  ///
  /// This includes watches, locks and elections. Users, roles, members and maintenance are not affected.
  public func namespace(_ prefix: some BytesConvertible) -> Etcd {
    var copy = self
    copy.keySpace.prefix += prefix.etcdBytes.data
    return copy
  }

  /// Returns a client whose calls have another timeout than ``Options/timeout``.
  public func timeout(_ timeout: Duration) -> Etcd {
    var copy = self
    copy.timeout = timeout
    return copy
  }

  func using(_ lane: Route.Lane) -> Etcd {
    var copy = self
    copy.lane = lane
    return copy
  }

  var thread: ClientThread { caller.pool.thread(of: lane) }

  /// Whether the same request may succeed later without a change to the application. Certificates and passwords can be rotated meanwhile.
  func isTransient(_ error: EtcdError) -> Bool {
    [.unreachable, .unavailable, .tls].contains(error.code)
      || error.code == .authenticationFailed && caller.authenticator?.credentials.canRotate == true
  }

  @discardableResult
  func call<Request, Response>(
    _ rpc: RPC<Request, Response>, _ request: Request = Request(), at url: String? = nil
  ) async throws -> Response {
    try await caller.perform(rpc, request, at: url, in: lane, timeout: timeout) { try await $0.single() }
  }

  /// Retries an operation for as long as it fails because the cluster is unavailable, and the task is not cancelled.
  func persistently<Result>(_ operation: () async throws -> Result) async throws -> Result {
    var backoff = Backoff()
    while true {
      do { return try await operation() } catch let error as EtcdError where isTransient(error) {
        caller.logger.warning("etcd is unavailable, retrying", metadata: ["error": "\(error)"])
        try await backoff.wait(after: error, secrets: caller.hashOfSecrets)
      }
    }
  }
}
