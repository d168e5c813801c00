import CoreMetrics
import GRPCCore
import Logging
import NIOCore
import SwiftProtobuf

/// One call, from its first attempt to its result.
///
/// An endpoint may be a name with several addresses or a load balancer, so even a client with one endpoint can fail over. But the client
/// cannot tell a dead server from a slow one. Calls are therefore hedged: when an attempt is slow, another one begins on another connection
/// while the first continues, and the first result counts.
///
/// The invariant is that a write is executed at most once. Its attempts overlap only while they connect, and only one of them sends it. It
/// is sent again only if the server has refused it before proposing it. After any other failure, the application gets `outcomeUnknown`.
struct Call<Request: Message, Response: Message, Value: Sendable> {
  private struct Attempt {
    let connection: Connection
    let token: String?
    let progress: AttemptProgress
    let task: Task<Void, Never>
    /// On the thread's `waitingClock`.
    let start: ContinuousClock.Instant
  }

  private enum Event: Sendable {
    case ended(AttemptProgress, Result<Value, Failure>)
    case timer
  }

  private let caller: Caller
  private let rpc: RPC<Request, Response>
  private let request: Request
  private let route: Route
  private let read: Caller.Reader<Response, Value>
  private let events: (stream: AsyncStream<Event>, continuation: AsyncStream<Event>.Continuation) =
    AsyncStream.makeStream()
  private var plan: RetryPlan
  private var permit: AttemptProgress.Permit = AttemptProgress.Permit()
  private var pending: [Attempt] = []
  /// The connection of the first attempt.
  private var first: Connection?
  /// The attempt that counts as slow at `wakeTime`. Nil if that is the time of a retry or the deadline.
  private var newest: Attempt?
  /// Nil once a stream is established, because the timeout no longer applies.
  private var wakeTime: ContinuousClock.Instant?

  private var pool: ConnectionPool { caller.pool }
  private var thread: ClientThread { pool.thread(of: route.lane) }
  private var authenticator: Authenticator? {
    rpc.method == RPCs.authenticate.method ? nil : caller.authenticator
  }

  init(
    _ caller: Caller, _ rpc: RPC<Request, Response>, _ request: Request, route: Route, timeout: Duration,
    read: @escaping Caller.Reader<Response, Value>
  ) {
    self.caller = caller
    self.rpc = rpc
    self.request = request
    self.route = route
    self.read = read
    plan = RetryPlan(isWrite: rpc.kind == .write, isUrgent: route.lane == .sessions, timeout: timeout)
  }

  /// Must run on the thread of the call's lane.
  mutating func run() async throws -> Value {
    guard let span = CallSpan(rpc.method) else { return try await runAttempts() }
    return try await span.run { try await runAttempts() }
  }

  private mutating func runAttempts() async throws -> Value {
    do {
      let value = try await awaitResult()
      await stopAttempts()
      return value
    } catch {
      let stopped = await stopAttempts()
      // Whatever has ended the call, its error must not suggest that a write in flight is safe to retry.
      if rpc.kind == .write, let error = error as? EtcdError, stopped.contains(where: \.progress.isSent) {
        throw EtcdError.outcomeUnknown(error.message)
      }
      throw error
    }
  }

  private mutating func awaitResult() async throws -> Value {
    var iterator = events.stream.makeAsyncIterator()
    try await beginAttempt()
    while true {
      let timer = wakeTime.map { [events] in thread.schedule(at: $0) { events.continuation.yield(.timer) } }
      let event = await iterator.next()
      timer?.cancel()
      switch event {
      case nil: throw CancellationError()
      case .timer: if let wakeTime, .now >= wakeTime { try await wake() }
      case .ended(let progress, let result):
        guard let place = pending.firstIndex(where: { $0.progress === progress }) else { continue }
        let attempt = pending.remove(at: place)
        switch result {
        case .failure(let failure): try await handle(failure, of: attempt)
        case .success(let value):
          pool.release(attempt.connection)
          if let first, first !== attempt.connection, route.target == nil {
            pool.follow(route.lane, awayFrom: first, openedBefore: plan.start)
          }
          return value
        }
      }
    }
  }

  private mutating func beginAttempt() async throws {
    try Task.checkCancellation()
    // While other attempts are pending, the call must not wait for a token, because it would miss their results.
    let token =
      if let last = pending.last { authenticator?.currentToken ?? last.token } else {
        try await authenticator?.token(caller, route, until: plan.deadline)
      }
    if route.target == nil { try await caller.awaitEndpoints(until: plan.deadline) }
    let connection = try pool.acquire(route)
    let progress = AttemptProgress(permit, isWrite: rpc.kind == .write, sendingUntil: plan.lastSendTime)
    let task = Task(executorPreference: thread) { [pool, rpc, request, read, events] in
      let result = await Result(awaiting: {
        try await connection.send(rpc, request, token: token == "" ? nil : token, progress: progress, read)
      })
      pool.streamEnded(on: connection, hasSucceeded: (try? result.get()) != nil)
      events.continuation.yield(.ended(progress, result.mapError { Failure($0, progress.stage) }))
    }
    pending.append(
      Attempt(connection: connection, token: token, progress: progress, task: task, start: thread.waitingClock))
    (first, newest) = (first ?? connection, pending.last)
    wakeTime = min(.now + plan.hedgeDelay(among: pool.choices(for: route)), plan.deadline)
  }

  private mutating func handle(_ failure: Failure, of attempt: Attempt) async throws {
    defer { pool.release(attempt.connection) }
    try Task.checkCancellation()
    // Another attempt decides the call.
    if pending.contains(where: \.progress.holdsPermit) || attempt.progress.stage == .expired { return }
    // The token of an established stream may be hours old, even if this call has renewed it.
    let isRenewed = plan.hasRenewedToken && !attempt.progress.isEstablished
    let failure =
      authenticator?.review(
        failure, token: attempt.token, isRenewed: isRenewed, isStream: rpc.isLongLived) ?? failure
    report(failure, of: attempt)
    if attempt.progress.holdsPermit || failure.kind == .needsToken {
      await stopAttempts()
      permit = AttemptProgress.Permit()
    }
    try plan.record(failure, at: attempt.connection.location, hasCredentials: attempt.token != nil)
    if pool.isClosed { throw EtcdError.closed }
    if attempt.progress.isEstablished { throw plan.summary }
    guard pending.isEmpty || newest?.progress === attempt.progress else { return }
    let retryTime = plan.retryTime(after: failure, among: pool.choices(for: route))
    guard retryTime != nil || !pending.isEmpty else { throw plan.summary }
    (newest, wakeTime) = (nil, retryTime ?? plan.deadline)
  }

  private mutating func wake() async throws {
    if pending.contains(where: \.progress.isEstablished) {
      await stopAttempts { !$0.progress.isEstablished }
      wakeTime = nil
    } else if .now >= plan.deadline {
      try await timeOut()
    } else if route.target != nil, let sent = pending.first(where: \.progress.isSent) {
      // Maintenance can take long, and no other member can do it.
      _ = refreshToken(of: sent)
      (newest, wakeTime) = (nil, plan.deadline)
    } else if let time = newest.flatMap(extraTime) {
      wakeTime = min(.now + time, plan.deadline)
    } else {
      if let slow = newest.take() { await failOver(from: slow) }
      wakeTime = plan.deadline
      if .now < plan.lastSendTime, !pending.contains(where: \.progress.holdsPermit) { try await beginAttempt() }
    }
  }

  /// Nil if the attempt counts as slow. Otherwise it is held up by something that a second attempt would only make worse.
  private func extraTime(for attempt: Attempt) -> Duration? {
    let rest = attempt.start + plan.hedgeDelay(among: pool.choices(for: route)) - thread.waitingClock
    if rest > plan.patience / 10 { return rest }
    if pending.contains(where: { $0.progress.hasResponseBegun && $0.connection.inflow.isReceiving }) {
      return plan.patience
    }
    let isQueued =
      attempt.connection.inflow.isReceiving || pool.isServing(attempt.connection, within: plan.patience)
    return isQueued && plan.canWaitLonger ? plan.patience : nil
  }

  private mutating func failOver(from slow: Attempt) async {
    if let refresh = reportSilence(of: slow), rpc.kind != .write {
      await refresh.result(until: min(.now + plan.patience / 2, plan.deadline))
    }
    plan.noteSlowAttempt(wasSent: slow.progress.isSent, among: pool.choices(for: route))
  }

  private mutating func timeOut() async throws -> Never {
    if let newest { reportSilence(of: newest) }
    for attempt in await stopAttempts() {
      try plan.record(.timeout(attempt.progress.stage), at: attempt.connection.location, hasCredentials: false)
    }
    throw plan.summary
  }

  /// Either the server or the token may be the cause, so this replaces both. Returns the refresh of the token, if there is one.
  @discardableResult
  private func reportSilence(of attempt: Attempt) -> Job<Void>? {
    report(.timeout(attempt.progress.stage), of: attempt)
    return refreshToken(of: attempt)
  }

  private func refreshToken(of unanswered: Attempt) -> Job<Void>? {
    guard unanswered.progress.isSent, let token = unanswered.token else { return nil }
    return authenticator?.refresh(unanswered: token, caller, route)
  }

  private func report(_ failure: Failure, of attempt: Attempt) {
    guard failure.kind != .final, failure.kind != .needsToken else { return }
    pool.leave(attempt.connection, after: failure.symptom)
    Counter(label: "etcd_client_endpoint_failures_total", dimensions: [("reason", failure.code.description)])
      .increment()
    caller.logger.debug(
      "etcd endpoint has failed",
      metadata: ["endpoint": "\(attempt.connection.location)", "reason": "\(failure.reason)"])
  }

  /// A short request that has been sent is never cancelled, but left to end with its response or its connection. The transport could not
  /// cancel it while the socket's buffer is full. SwiftNIO also remembers only a few cancelled streams, and a late response on another one
  /// would fail the whole connection.
  @discardableResult
  private mutating func stopAttempts(where isUnwanted: (Attempt) -> Bool = { _ in true }) async -> [Attempt] {
    let stopped = pending.filter(isUnwanted)
    pending.removeAll(where: isUnwanted)
    for attempt in stopped { attempt.progress.stop() }
    for attempt in stopped {
      if !attempt.progress.isSent || rpc.isLongLived { attempt.task.cancel() }
      // No event may be delivered after the call has returned.
      if attempt.progress.isEstablished { await attempt.task.value }
      if Task.isCancelled, !rpc.isLongLived, pool.isSilent(afterCancellationOn: attempt.connection) {
        reportSilence(of: attempt)
      }
      pool.release(attempt.connection)
    }
    return stopped
  }
}
