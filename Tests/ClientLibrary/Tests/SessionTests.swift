import EtcdClient
import Foundation
import Testing

extension Shared {
  @Suite struct SessionTests {
    let prefix = Shared.freshPrefix
    var etcd: Etcd { Deployment.shared!.etcd.namespace(prefix) }
    let ttl = Duration.seconds(60)

    func contenders(_ name: String) async throws -> Int { try await etcd.read(.prefix(name + "/")).count }

    @Test func `a session outlives its TTL, and its keys end with it`() async throws {
      let session = try await etcd.withSession(ttl: .seconds(12)) { session in
        try await session.put("instance", json: ["port": 80])
        try await Task.sleep(for: .seconds(14))
        #expect(try await etcd.get("instance")?.lease == session.lease && session.isAlive)
        return session
      }
      try await eventually { try await etcd.get("instance") == nil }
      await expectError(.sessionExpired) { try await session.put("instance", "late") }
    }

    @Test func `a cancelled session revokes its lease`() async throws {
      let task = Task {
        try await etcd.withSession(ttl: .seconds(600)) {
          try await $0.put("instance", "")
          try await waitForCancellation()
        }
      }
      try await eventually { try await etcd.get("instance") != nil }
      task.cancel()
      await #expect(throws: CancellationError.self) { try await task.value }
      try await eventually { try await etcd.get("instance") == nil }
    }

    @Test func `a revoked lease cancels the session, even if its body ignores that`() async throws {
      await expectError(.sessionExpired, containing: "revoked") {
        try await etcd.withSession(ttl: .seconds(12)) { session in
          try await etcd.leases.revoke(session.lease)
          try? await waitForCancellation()
        }
      }
    }

    @Test func `a lock excludes other sessions and other tasks of its own`() async throws {
      let (holders, tokens) = (Locked(0), Locked<[Int64]>([]))
      @Sendable func compete(_ session: Etcd.Session) async throws {
        for _ in 0..<4 {
          try await session.withLock("lock") { lock in
            #expect(
              holders.update {
                $0 += 1; return $0
              } == 1)
            defer { holders.update { $0 -= 1 } }
            tokens.update { $0.append(lock.revision) }
            let work = try await etcd.transaction(if: [lock.isHeld], then: [.put("work", "")])
            #expect(work.succeeded)
          }
        }
      }
      try await withThrowingDiscardingTaskGroup { group in
        for _ in 0..<2 {
          group.addTask {
            try await etcd.withSession(ttl: ttl) { session in
              async let other: Void = compete(session)
              try await compete(session)
              try await other
            }
          }
        }
      }
      #expect(Set(tokens.value).sorted() == tokens.value && tokens.value.count == 16)
    }

    @Test func `a waiter that gives up or is cancelled leaves the queue`() async throws {
      try await etcd.withSession(ttl: ttl) { session in
        try await session.withLock("lock", waitingAtMost: .zero) { _ in
          await expectError(.lockBusy) {
            try await session.withLock("lock", waitingAtMost: .milliseconds(100)) { _ in }
          }
          try await eventually { try await contenders("lock") == 1 }
          let waiter = Task { try await session.withLock("lock") { _ in Issue.record("two holders") } }
          try await eventually { try await contenders("lock") == 2 }
          waiter.cancel()
          await #expect(throws: CancellationError.self) { try await waiter.value }
        }
        try await eventually { try await contenders("lock") == 0 }
      }
    }

    @Test func `a holder whose key is deleted is cancelled and fenced`() async throws {
      try await etcd.withSession(ttl: ttl) { session in
        let held = Locked<Etcd.Lock?>(nil)
        await expectError(.lockLost) {
          try await session.withLock("lock") { lock in
            held.update { $0 = lock }
            #expect(
              try await etcd.namespace("elsewhere/").transaction(if: [lock.isHeld], then: [.get("key")])
                .succeeded)
            try await etcd.delete(lock.key)
            try await waitForCancellation()
          }
        }
        let work = try await etcd.transaction(if: [try #require(held.value).isHeld], then: [.put("work", "")])
        #expect(!work.succeeded)
      }
    }

    @Test func `a lock waits for etcdctl, and etcdctl for it`() async throws {
      let (command, lines) = ("\(Deployment.shared!.etcdctl) lock \(prefix)lock", Locked<[String]>([]))
      try await etcd.withSession(ttl: ttl) { session in
        let other = try await session.withLock("lock") { _ in
          let other = Task {
            defer { #expect(Task.isCancelled, "etcdctl exited early: \(lines.value)") }
            try await shell(command) { line in lines.update { $0.append(line) } }
          }
          try await eventually { try await contenders("lock") == 2 }
          #expect(!lines.value.contains { $0.hasPrefix(prefix) })
          return other
        }
        defer { other.cancel() }
        try await eventually { lines.value.contains { $0.hasPrefix(prefix) } }
        await expectError(.lockBusy) {
          try await session.withLock("lock", waitingAtMost: .milliseconds(300)) { _ in }
        }
        other.cancel()
        try await session.withLock("lock") { _ in }
        _ = await other.result
      }
    }

    @Test func `an election has one leader, which observers and etcdctl see`() async throws {
      let seen = Locked<[String?]>([])
      let observer = Task {
        for try await leader in etcd.observeLeader(of: "election") {
          seen.update { $0.append(leader?.value.string) }
        }
      }
      defer { observer.cancel() }
      try await eventually { seen.value == [nil] }
      let (command, lines) = ("\(Deployment.shared!.etcdctl) elect \(prefix)election", Locked<[String]>([]))
      let others = try await etcd.withSession(ttl: ttl) { session in
        try await session.withLeadership(of: "election", value: "swift") { leadership in
          let others = [
            Task { try await shell(command + " etcdctl") },
            Task { try await shell(command + " --listen") { line in lines.update { $0.append(line) } } },
          ]
          try await eventually {
            try await contenders("election") == 2 && seen.value.last == "swift" && lines.value.contains("swift")
          }
          try await leadership.proclaim("swift 2")
          #expect(try await etcd.leader(of: "election")?.value == "swift 2")
          try await eventually { seen.value.last == "swift 2" }
          return others
        }
      }
      try await eventually { seen.value.last == "etcdctl" }
      #expect(seen.value == [nil, "swift", "swift 2", "etcdctl"])
      for other in others {
        other.cancel()
        _ = await other.result
      }
    }
  }
}
