import CoreMetrics
import GRPCCore
import Logging
import SwiftProtobuf
import Synchronization

/// Performs calls: it authenticates, chooses an endpoint, and retries what is safe to retry until the deadline.
///
/// The invariant is that a write is executed at most once. It is sent again only after an attempt that did not reach a connection, or that
/// the server refused before proposing it. After any other failure, the caller of the library gets `outcomeUnknown`.
final class Caller: Sendable {
  typealias Reader<Response: Message, Value> = @Sendable (inout Responses<Response>) async throws -> Value

  let logger: Logger
  let pool: ConnectionPool
  private let credentials: Etcd.Credentials?
  /// Empty while authentication is disabled.
  private let token: SharedValue<String> = SharedValue()
  private let discovery: EndpointDiscovery
  private let refresher: Mutex<Task<Void, Never>?> = Mutex(nil)

  init(endpoints: Etcd.Endpoints, tls: Etcd.TLS?, credentials: Etcd.Credentials?, options: Etcd.Options)
    throws(EtcdError)
  {
    if let tls { try Connection.check(tls) }
    self.credentials = credentials
    logger = options.logger
    discovery = try EndpointDiscovery(endpoints.source, hasTLS: tls != nil)
    pool = ConnectionPool(discovery.seeds, tls: tls)
    guard discovery.isDynamic else { return }
    let interval = min(
      max(options.refreshInterval, ClientLimits.shortestRefreshInterval), ClientLimits.longestWait)
    // The task holds the client only during a refresh, so that a client that is dropped without `close` is still released.
    let task = Task.detached { [weak self] in
      while let succeeded = await self?.refreshEndpoints(timeout: options.timeout) {
        let pause = succeeded ? interval : min(interval, ClientLimits.patience)
        guard (try? await Task.sleep(for: pause)) != nil else { return }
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
    let (end, continuation) = AsyncStream<Never>.makeStream()
    Task.detached {
      for task in tasks { await task.value }
      continuation.finish()
    }
    await uncancelled { await end.wait(until: .now + ClientLimits.cleanupTime) }
  }

  private func refreshEndpoints(timeout: Duration) async -> Bool {
    do {
      try await discovery.refresh(self, timeout: timeout)
      return true
    } catch {
      if !Task.isCancelled {
        logger.warning("etcd endpoints could not be refreshed", metadata: ["error": "\(error)"])
      }
      return false
    }
  }

  /// - Parameters:
  ///   - rpc: the method.
  ///   - request: its only request message.
  ///   - url: the only endpoint to use; nil for any.
  ///   - timeout: for all attempts together.
  ///   - read: consumes the responses of an attempt. It may throw a `Failure` to reject them.
  /// - Returns: the result of `read`.
  func perform<Request, Response, Value: Sendable>(
    _ rpc: RPC<Request, Response>, _ request: Request, at url: String? = nil, timeout: Duration,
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
      var plan = RetryPlan(isWrite: rpc.kind == .write, start: start, timeout: timeout)
      return try await perform(rpc, request, at: target, &plan, read)
    } catch {
      outcome = (error as? EtcdError)?.code.description ?? "cancelled"
      throw error
    }
  }

  private func perform<Request, Response, Value: Sendable>(
    _ rpc: RPC<Request, Response>, _ request: Request, at target: Endpoint?, _ plan: inout RetryPlan,
    _ read: @escaping Reader<Response, Value>
  ) async throws -> Value {
    while true {
      try Task.checkCancellation()
      let token =
        rpc.method == RPCs.authenticate.method ? nil : try await currentToken(at: target, until: plan.deadline)
      let (endpoint, count) =
        if let target { (target, 1) } else { try await chooseEndpoint(until: plan.deadline) }
      let progress = AttemptProgress()
      let connection = try pool.acquire(endpoint, forLongCall: rpc.isLongLived)
      let result = await attempt(
        progress, until: plan.limits(endpointCount: count), isLongLived: rpc.isLongLived
      ) { [pool] in
        defer { pool.streamEnded(on: connection) }
        return try await connection.send(
          rpc, request, token: token?.isEmpty == false ? token : nil, progress: progress, read)
      }
      guard case .failure(var failure) = result else {
        pool.release(connection, after: .reply)
        return try result.get()
      }
      let isCancelled = Task.isCancelled
      pool.release(
        connection,
        after: failure.hasReply || isCancelled && progress.isEstablished
          ? .reply : isCancelled ? .cancellation : .failure)
      try Task.checkCancellation()
      // A member takes a client certificate for a user, so a call without a token then lacks permissions instead of a name.
      if failure.code == .permissionDenied, token == "", !plan.hasRenewedToken { failure.kind = .needsToken }
      note(failure, at: endpoint, token: token)
      let pause = try plan.pause(
        after: failure, at: endpoint, endpointCount: count, hasCredentials: token != nil,
        isEstablished: progress.isEstablished, isClosed: pool.isClosed)
      if pause > .zero { try await Task.sleep(for: pause) }
    }
  }

  private func note(_ failure: Failure, at endpoint: Endpoint, token: String?) {
    switch failure.kind {
    case .final: break
    case .needsToken: if let token { self.token.invalidate(token) }
    case .unsent, .refused, .interrupted:
      pool.leave(endpoint)
      Counter(label: "etcd_client_endpoint_failures_total", dimensions: [("reason", failure.code.description)])
        .increment()
      logger.debug(
        "etcd endpoint has failed", metadata: ["endpoint": "\(endpoint)", "reason": "\(failure.reason)"])
    }
  }

  /// A short request that has been sent is never cancelled, but left to end with its response or its connection. The transport could not
  /// cancel it while the socket's buffer is full. SwiftNIO also remembers only a few cancelled streams, and a late response on another one
  /// would fail the whole connection.
  private func attempt<Value: Sendable>(
    _ progress: AttemptProgress, until limits: RetryPlan.Limits, isLongLived: Bool,
    _ send: @escaping @Sendable () async throws -> Value
  ) async -> Result<Value, Failure> {
    let (results, race) = AsyncStream<Result<Value, Failure>>.makeStream()
    let request = Task {
      do { race.yield(.success(try await send())) } catch {
        race.yield(.failure(Failure(error, progress.stage)))
      }
    }
    let timer = Task {
      guard (try? await Task.sleep(until: limits.connected)) != nil else { return }
      if !progress.abandon() { guard (try? await Task.sleep(until: limits.answered)) != nil else { return } }
      if progress.expire() { race.yield(.failure(.timeout(progress.stage))) }
    }
    var iterator = results.makeAsyncIterator()
    let result = await iterator.next()
    timer.cancel()
    if case .success? = result, let result { return result }
    if progress.abandon() || isLongLived { request.cancel() }
    // No event may be delivered after the call has returned.
    if progress.isEstablished { await request.value }
    return result ?? .failure(.timeout(progress.stage))
  }

  private func chooseEndpoint(until deadline: ContinuousClock.Instant) async throws -> (
    endpoint: Endpoint, count: Int
  ) {
    if let choice = pool.choice { return choice }
    try await discovery.refresh(self, timeout: deadline - .now)
    guard let choice = pool.choice else { throw EtcdError(.unreachable, "no endpoint is known") }
    return choice
  }

  private func currentToken(at target: Endpoint?, until deadline: ContinuousClock.Instant) async throws
    -> String?
  {
    guard let credentials else { return nil }
    let value = try await token.value(until: deadline) {
      let request = Etcdserverpb_AuthenticateRequest.with {
        ($0.name, $0.password) = (credentials.user, credentials.password)
      }
      var plan = RetryPlan(isWrite: false, start: .now, timeout: deadline - .now)
      do {
        return try await perform(RPCs.authenticate, request, at: target, &plan) { try await $0.single().token }
      } catch let error as EtcdError where error.message.hasSuffix("authentication is not enabled") {
        return ""
      } catch let error as EtcdError where error.code == .authenticationFailed {
        throw EtcdError(error.code, "user \"\(credentials.user)\": \(error.message)")
      }
    }
    guard let value else { throw EtcdError(.unavailable, "timed out while waiting for authentication") }
    return value
  }
}
