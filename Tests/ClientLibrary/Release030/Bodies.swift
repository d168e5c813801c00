// The ways to pass a body, from each kind of isolation.
import EtcdClient
import EtcdTesting

typealias Body<Argument> = @Sendable (Argument) async throws -> Int

final class Unshared: Codable { var count: Int = 0 }

func named<Argument: Sendable>(_ argument: Argument) async throws -> Int { 1 }
func synchronous(_ lock: Etcd.Lock) -> Int64 { lock.revision }

func compoundNames(_ etcd: Etcd, _ session: Etcd.Session) {
  let _: (Duration, @escaping Body<Etcd.Session>) async throws -> Int = etcd.withSession(ttl:_:)
  let _: (Duration, @escaping Body<Etcd.Session>) async throws -> Int = Etcd.withSession(etcd)
  let _: (String, @escaping Body<Etcd.View>) async throws -> Int = etcd.withView(prefix:_:)
  let _: (String, Duration?, @escaping Body<Etcd.Lock>) async throws -> Int = session.withLock(
    _:waitingAtMost:_:)
  let _: (String, String, @escaping Body<Etcd.Leadership>) async throws -> Int = session.withLeadership(
    of:value:_:)
}

func namedFunctions(_ etcd: Etcd, _ session: Etcd.Session) async throws {
  try await withEtcdClient(endpoints: [], named)
  try await withEtcdCluster(named)
  try await etcd.withSession(named)
  try await etcd.withView(prefix: "a", named)
  try await session.withLock("a", named)
  try await session.withLock("a", synchronous)
  try await session.withLeadership(of: "a", value: "b", named)
}

func closures(_ etcd: Etcd) async throws {
  let revision = try await etcd.withSession { session in
    async let other = session.withLock("a", waitingAtMost: .zero) { @Sendable lock in lock.revision }
    let task = Task.detached { try await session.withLeadership(of: "a", value: "b") { $0.lock.revision } }
    try await etcd.withView(prefix: "a") { @MainActor view in view.isConnected }
    return try await max(other, task.value)
  }
  exactly(revision)(Int64.self)
}

struct StoredBodies {
  let inSession: Body<Etcd.Session>
  let inView: Body<Etcd.View>
  let inLock: Body<Etcd.Lock>
  let inLeadership: Body<Etcd.Leadership>

  func run(_ etcd: Etcd, _ session: Etcd.Session) async throws {
    try await etcd.withSession(ttl: .seconds(1), inSession)
    try await etcd.withView(prefix: "a", inView)
    try await session.withLock("a", waitingAtMost: nil, inLock)
    try await session.withLeadership(of: "a", value: "b", inLeadership)
  }
}

/// An application declares such a protocol to replace the library in its tests.
protocol SessionSource {
  func withSession<Value: Sendable>(
    ttl: Duration, _ body: @escaping @Sendable (Etcd.Session) async throws -> Value
  ) async throws -> Value
}

extension Etcd: SessionSource {}

actor Coordinator {
  private var state: Unshared = Unshared()

  private func increment() { state.count += 1 }
  private func work(_ lock: Etcd.Lock) async { increment() }

  func run(_ etcd: Etcd) async throws {
    state = try await withEtcdClient(endpoints: []) { _ in state }
    state = try await withEtcdCluster { _ in state }
    state = try await etcd.update("a", default: state) { $0.count = state.count }
    try await etcd.update("a") { _ in "\(state.count)" }
    try await etcd.withView(prefix: "a") { [weak self] _ in await self?.increment() }
    try await etcd.withSession { session in
      await self.increment()
      try await session.withLock("a", self.work)
      try await session.withLock("a") { _ in await self.increment() }
      try await session.withLeadership(of: "a", value: "b") { [self] _ in await increment() }
    }
  }
}

@MainActor final class Model {
  private var revision: Int64 = 0

  private func show(_ view: Etcd.View) { revision = view.snapshot.revision }

  func run(_ etcd: Etcd) async throws {
    try await withEtcdClient(endpoints: []) { revision = try await $0.put("a", "b").revision }
    try await etcd.update("a", default: revision) { $0 += revision }
    for try await event in try await etcd.watch("a") { revision = event.revision }
    try await etcd.withView(prefix: "a", show)
    try await etcd.withView(prefix: "a") { await self.show($0) }
    try await etcd.withSession { session in
      try await session.withLock("a") { @MainActor lock in self.revision = lock.revision }
      try await session.withLeadership(of: "a", value: "b") { _ in await MainActor.run { self.revision = 0 } }
    }
  }
}
