// The variants of the scoped methods whose closures run on the caller's actor.
//
// Their `isolation` parameter has no default, because that would move the closures of existing programs onto their actors, where a busy
// closure would block everything else.

extension Etcd {
  /// The same as ``withView(prefix:_:)``, but `body` runs on the caller's actor. Pass `#isolation`.
  @discardableResult
  public func withView<Value>(
    prefix: some BytesConvertible, isolation: isolated (any Actor)?, _ body: (View) async throws -> Value
  ) async throws -> Value {
    try await lend(body) { try await withView(prefix: prefix, $0) }
  }

  /// The same as ``withSession(ttl:_:)``, but `body` runs on the caller's actor. Pass `#isolation`.
  @discardableResult
  public func withSession<Value>(
    ttl: Duration = .seconds(10), isolation: isolated (any Actor)?, _ body: (Session) async throws -> Value
  ) async throws -> Value {
    try await lend(body) { try await withSession(ttl: ttl, $0) }
  }
}

extension Etcd.Session {
  /// The same as ``withLock(_:waitingAtMost:_:)``, but `body` runs on the caller's actor. Pass `#isolation`.
  @discardableResult
  public func withLock<Value>(
    _ name: some Etcd.BytesConvertible, waitingAtMost limit: Duration? = nil, isolation: isolated (any Actor)?,
    _ body: (Etcd.Lock) async throws -> Value
  ) async throws -> Value {
    try await lend(body) { try await withLock(name, waitingAtMost: limit, $0) }
  }

  /// The same as ``withLeadership(of:value:_:)``, but `body` runs on the caller's actor. Pass `#isolation`.
  @discardableResult
  public func withLeadership<Value>(
    of election: some Etcd.BytesConvertible, value: some Etcd.BytesConvertible,
    isolation: isolated (any Actor)?,
    _ body: (Etcd.Leadership) async throws -> Value
  ) async throws -> Value {
    try await lend(body) { try await withLeadership(of: election, value: value, $0) }
  }
}

/// Carries a closure that is not `Sendable` to a child task, and its result back. The parent is suspended meanwhile, so the two never use
/// it at the same time.
private final class Loan<Input: Sendable, Value>: @unchecked Sendable {
  var body: ((Input) async throws -> Value)?
  var value: Value?

  func call(_ input: Input, isolation: isolated (any Actor)?) async throws {
    // The actor may have been busy for so long that the lock is lost by now.
    try Task.checkCancellation()
    value = try await body?(input)
  }
}

/// `scope` must call its closure at most once, and wait for it.
private func lend<Input: Sendable, Value>(
  isolation: isolated (any Actor)? = #isolation, _ body: (Input) async throws -> Value,
  to scope: @Sendable (@escaping @Sendable (Input) async throws -> Void) async throws -> Void
) async throws -> Value {
  let loan = Loan<Input, Value>()
  try await withoutActuallyEscaping(body) { body in
    _ = isolation
    loan.body = body
    defer { loan.body = nil }
    try await scope { [actor = isolation] in try await loan.call($0, isolation: actor) }
  }
  guard let value = loan.value else { throw CancellationError() }
  return value
}
