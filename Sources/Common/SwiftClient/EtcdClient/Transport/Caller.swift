import CoreMetrics
import GRPCCore
import Logging
import SwiftProtobuf
import Synchronization

/// The state that all copies of a client share, and the entry point of every `Call`.
final class Caller: Sendable {
  typealias Reader<Response: Message, Value> = @Sendable (inout Responses<Response>) async throws -> Value

  let logger: Logger
  let pool: ConnectionPool
  let authenticator: Authenticator?
  let revisions: RevisionProbe = RevisionProbe()
  /// By key. This only avoids conflicts: the compare-and-swap keeps updates correct when they overlap.
  let updates: TurnQueue<Etcd.Bytes> = TurnQueue(width: 1)
  let openingWatches: TurnQueue<WatchFollower.Purpose> = TurnQueue(width: ClientLimits.openingWatches)
  private let discovery: EndpointDiscovery
  private let refresher: Mutex<Task<Void, Never>?> = Mutex(nil)

  init(
    endpoints: Etcd.Endpoints, tls: Etcd.TLS?, credentials: Etcd.Credentials?, options: Etcd.Options,
    addresses: AddressBook = AddressBook()
  )
    throws(EtcdError)
  {
    if let tls { try TLSSetup.load(tls) }
    authenticator = credentials.map(Authenticator.init)
    logger = options.logger
    discovery = try EndpointDiscovery(endpoints.source, hasTLS: tls != nil)
    pool = ConnectionPool(discovery.seeds, tls: tls, addresses: addresses)
    guard discovery.isDynamic else { return }
    let interval = max(options.refreshInterval, ClientLimits.shortestRefreshInterval)
    // The task holds the client only during a refresh, so that a client that is dropped without `close` is still released.
    let task = Task.detached(executorPreference: ClientThread.watches) { [weak self] in
      while let canWait = await self?.refreshEndpoints(timeout: options.timeout) {
        let pause = canWait ? interval : min(interval, ClientLimits.patience)
        guard (try? await delay(for: pause)) != nil else { return }
      }
    }
    refresher.withLock { $0 = task }
  }

  deinit {
    refresher.withLock { $0?.cancel() }
    pool.close()
  }

  func close() async {
    let tasks = pool.close() + [refresher.withLock { $0 }].compactMap(\.self)
    for task in tasks { task.cancel() }
    // A TCP handshake or a DNS lookup cannot be cancelled, so the wait is bounded.
    let closing = Job(on: .watches) { for task in tasks { await task.value } }
    _ = await uncancelled { await closing.result(until: .after(ClientLimits.cleanupTime)) }
  }

  /// Changes with the user, the password and the certificates, also if one of them becomes readable or unreadable.
  func hashOfSecrets() async -> Int {
    var hasher = Hasher()
    let login = try? await authenticator?.credentials.current(until: .after(ClientLimits.backgroundTimeout))
    hasher.combine([login?.user, login?.password])
    if let tls = try? await pool.tls?.current() { TLSSetup.hash(tls, into: &hasher) }
    return hasher.finalize()
  }

  /// Returns false if an early retry may succeed.
  private func refreshEndpoints(timeout: Duration) async -> Bool {
    do {
      try await discovery.refresh(self, timeout: timeout)
      return true
    } catch {
      if !Task.isCancelled {
        logger.warning("etcd endpoints could not be refreshed", metadata: ["error": "\(error)"])
      }
      return (error as? EtcdError)?.needsOperator == true
    }
  }

  /// - Parameters:
  ///   - rpc: the method.
  ///   - request: its only request message.
  ///   - url: the only endpoint to use; nil for any.
  ///   - lane: the lane of a unary call.
  ///   - timeout: for all attempts together.
  ///   - read: consumes the responses of an attempt. It may throw a `Failure` to reject them.
  /// - Returns: the result of `read`.
  func perform<Request, Response, Value: Sendable>(
    _ rpc: RPC<Request, Response>, _ request: Request, at url: String? = nil, in lane: Route.Lane = .calls,
    timeout: Duration,
    _ read: @escaping Reader<Response, Value>
  ) async throws -> Value {
    let start = ContinuousClock.now
    var outcome = "ok"
    defer {
      let dimensions = [("method", rpc.method.method), ("result", outcome)]
      let nanoseconds = Int64((.now - start) / Duration.nanoseconds(1))
      if !rpc.isLongLived {
        CoreMetrics.Timer(label: "etcd_client_request_duration", dimensions: dimensions).recordNanoseconds(
          nanoseconds)
      }
    }
    do {
      let target = try url.map { try Endpoint($0, requiresTLS: pool.tls != nil) }
      let route = Route(lane: rpc.isLongLived ? .watches : lane, target: target)
      return try await pool.thread(of: route.lane).run {
        var call = Call(self, rpc, request, route: route, timeout: timeout, read: read)
        return try await call.run()
      }
    } catch {
      outcome = (error as? EtcdError)?.code.description ?? "cancelled"
      throw error
    }
  }

  func awaitEndpoints(until deadline: ContinuousClock.Instant) async throws {
    if discovery.isDynamic, pool.endpoints.isEmpty {
      try await discovery.refresh(self, timeout: deadline - .now)
    }
  }
}
