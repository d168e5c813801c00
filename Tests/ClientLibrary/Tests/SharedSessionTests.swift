import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Faults {
  @Suite(.serialized) struct SharedSessionTests {
    enum Ending: CaseIterable { case expiry, `return`, cancellation }

    @Test(arguments: Ending.allCases)
    func `the locks and elections of other tasks end with the session`(ending: Ending) async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { link in
          let (shared, inside, mayReturn) = (Locked<Etcd.Session?>(nil), Locked<Set<String>>([]), Locked(false))
          let owner = Task {
            try await Deployment.connect(to: link.endpoint).withSession(ttl: .seconds(15)) { session in
              shared.update { $0 = session }
              try await eventually { mayReturn.value }
            }
          }
          try await eventually { shared.value != nil }
          let session = shared.value!
          @Sendable func hold(_ name: String) async throws {
            inside.update { _ = $0.insert(name) }
            try? await waitForCancellation()
            // The lease must not be revoked while a holder is still stopping.
            if ending != .expiry { try await Task { try await Task.sleep(for: .milliseconds(500)) }.value }
            inside.update { $0.remove(name) }
          }
          var users = [
            Task { try await session.withLock("lock") { _ in try await hold("lock") } },
            Task {
              try await session.withLeadership(of: "election", value: "") { _ in try await hold("election") }
            },
          ]
          try await eventually { inside.value.count == 2 }
          users.append(Task { try await session.withLock("lock") { _ in _ = Issue.record("two holders") } })
          switch ending {
          case .expiry:
            link.backends.update { $0 = [] }
            link.closeConnections()
          case .return: mayReturn.update { $0 = true }
          case .cancellation: owner.cancel()
          }
          try await deployment.admin.withSession(ttl: .seconds(60)) { next in
            for name in ["lock", "election"] {
              try await next.withLock(name) { _ in #expect(!inside.value.contains(name)) }
            }
          }
          for user in users { await expectError(.sessionExpired) { try await user.value } }
          _ = await owner.result
        }
      }
    }

    @Test func `the lease is renewed until the last holder has stopped`() async throws {
      try await Deployment.run { deployment in
        let (etcd, isInside) = (deployment.etcd, Locked(false))
        let holder = try await etcd.withSession(ttl: .seconds(8)) { session in
          let holder = Task {
            try await session.withLock("lock") { _ in
              isInside.update { $0 = true }
              try await Task { try await Task.sleep(for: .seconds(11)) }.value
              isInside.update { $0 = false }
            }
          }
          try await eventually { isInside.value }
          return holder
        }
        try await etcd.withSession(ttl: .seconds(60)) {
          try await $0.withLock("lock") { _ in #expect(!isInside.value) }
        }
        await expectError(.sessionExpired) { try await holder.value }
      }
    }

    @Test func `closing the client ends its sessions`() async throws {
      try await Deployment.run { deployment in
        await expectError(.closed) {
          try await deployment.etcd.withSession(ttl: .seconds(3_600)) { _ in
            await deployment.etcd.close()
            try await waitForCancellation()
          }
        }
      }
    }

    /// Occupies the cooperative thread pool, which on Linux grows slowly while its threads are blocked.
    static func blockAllThreads(for time: Duration) async {
      let end = ContinuousClock.now + time
      await withDiscardingTaskGroup { group in
        for _ in 0..<500 { group.addTask { while .now < end, !Task.isCancelled { usleep(20_000) } } }
      }
    }

    @Test func `busy tasks keep their lock, and are cancelled when its session expires`() async {
      await #expect(processExitsWith: .success) {
        try await Deployment.run { deployment in
          let (etcd, member, hasOutlivedTTL) = (deployment.etcd, deployment.cluster.members[0], Locked(false))
          await expectError(.sessionExpired) {
            try await etcd.withSession(ttl: .seconds(8)) { session in
              try await session.withLock("lock") { lock in
                await SharedSessionTests.blockAllThreads(for: .seconds(10))
                let isHeld = try await etcd.transaction(if: [lock.isHeld], then: []).succeeded
                hasOutlivedTTL.update { $0 = isHeld }
                member.pause()
                let end = ContinuousClock.now + .seconds(40)
                await SharedSessionTests.blockAllThreads(for: end - .now)
                #expect(.now < end, "the tasks were not cancelled")
              }
            }
          }
          #expect(hasOutlivedTTL.value)
        }
      }
    }

    @Test func `a waiter gives up during an outage, and leaves no key`() async throws {
      try await Deployment.run { deployment in
        let member = deployment.cluster.members[0]
        try await deployment.etcd.withSession(ttl: .seconds(600)) { session in
          member.pause()
          await expectError(.lockBusy, containing: "unavailable") {
            try await session.withLock("lock", waitingAtMost: .seconds(1)) { _ in }
          }
          member.resume()
          try await deployment.admin.put("other", "")
          try await session.withLock("lock") { _ in }
        }
      }
    }

    @Test func `cancelled waiters cause no writes once their keys are gone`() async throws {
      try await Deployment.run { deployment in
        try await deployment.etcd.withSession(ttl: .seconds(600)) { session in
          for number in 0..<30 {
            let waiter = Task { try await session.withLock("lock") { _ in try await waitForCancellation() } }
            try await Task.sleep(for: .microseconds(100 * number))
            waiter.cancel()
            await #expect(throws: CancellationError.self) { try await waiter.value }
          }
          try await session.withLock("lock") { _ in }
          let before = try await deployment.raftIndex
          try await Task.sleep(for: .seconds(5))
          #expect(try await deployment.raftIndex - before < 5)
        }
      }
    }
  }
}
