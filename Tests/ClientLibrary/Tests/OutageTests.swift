import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Separate {
  @Suite(.enabled(if: Deployment.route == "members")) struct OutageTests {
    @Test func `unreachable endpoints are each named, and a write to them has a known outcome`() async throws {
      try await Deployment.run(members: 2) { deployment in
        for member in deployment.cluster.members { await member.kill() }
        let etcd = try deployment.connect(as: Deployment.root).timeout(.seconds(2))
        let error = await expectError(.unreachable, containing: "refused") {
          try await etcd.put("key", "value")
        }
        #expect(deployment.endpoints.allSatisfy { error?.message.contains($0) == true })
      }
    }

    @Test func `an unconfirmed write is reported, and not sent again`() async throws {
      try await Deployment.run { deployment in
        let (etcd, member) = (deployment.etcd, deployment.cluster.members[0])
        member.pause()
        await expectError(.outcomeUnknown) { try await etcd.timeout(.seconds(2)).put("key", "value") }
        await expectError(.unreachable, containing: "timed out") {
          try await etcd.timeout(.seconds(1)).get("key")
        }
        member.resume()
        try await etcd.put("other", "")
        #expect(try await etcd.get("key")?.version ?? 0 <= 1)
      }
    }

    @Test func `calls return while a frozen member leaves their data unread`() async throws {
      try await Deployment.run { deployment in
        deployment.cluster.members[0].pause()
        await withDiscardingTaskGroup { group in
          for _ in 0..<30 {
            group.addTask {
              await #expect(throws: EtcdError.self) {
                try await deployment.etcd.timeout(.seconds(1)).put("key", Data(count: 1 << 20))
              }
            }
          }
        }
      }
    }

    @Test func `reads and watches leave a frozen member`() async throws {
      try await Deployment.run(members: 3) { deployment in
        let etcd = deployment.etcd
        var events = try await etcd.watch("key").makeAsyncIterator()
        try await etcd.put("key", "first")
        _ = try await events.next()
        for member in deployment.cluster.members {
          member.pause()
          _ = try await etcd.get("key")
          try await etcd.update("key") { _ in member.name }
          #expect(try await events.next()?.entry?.value.string == member.name)
          member.resume()
          try await deployment.cluster.waitUntilReady()
        }
      }
    }

    @Test func `an update whose request is lost in a crash is applied once`() async throws {
      try await Deployment.run { deployment in
        let (etcd, member) = (deployment.etcd, deployment.cluster.members[0])
        try await etcd.put("count", json: 0)
        let calls = Locked(0)
        async let outcome = etcd.update("count", default: 0) { count in
          member.pause()
          calls.update { $0 += 1 }
          count += 1
        }
        try await eventually { calls.value == 1 }
        await member.kill()
        try await member.start()
        let written = try await outcome
        #expect(written == 1)
        #expect(try await etcd.get("count")?.version == 2 && calls.value == 1)
      }
    }

    @Test func `an update whose reply is lost is applied once, and has an unknown outcome`() async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { backend in
          try await Balancer.run([backend.endpoint]) { balancer in
            let (etcd, calls) = (try Deployment.connect(to: balancer.endpoint), Locked(0))
            try await etcd.put("count", json: 0)
            let update = Task {
              try await etcd.update("count", default: 0) { count in
                backend.latency.update { $0 = .seconds(3_600) }
                calls.update { $0 += 1 }
                count += 1
              }
            }
            defer { update.cancel() }
            try await eventually { try await deployment.admin.get("count")?.version == 2 }
            balancer.backends.update { $0 = deployment.endpoints }
            balancer.closeConnections()
            // The retry finds the new value, but another client's increment would have written the same.
            await expectError(.outcomeUnknown) { try await update.value }
            #expect(try await etcd.get("count")?.version == 2 && calls.value == 1)
          }
        }
      }
    }

    @Test func `a session ends while the cluster still has its lease`() async throws {
      try await Deployment.run(route: "members") { deployment in
        // The session uses a proxy, so that it can be cut off while the member goes on.
        let (server, admin) = (deployment.cluster, deployment.admin)
        let gateway = try await server.startProxy {
          [
            "gateway", "start", "--endpoints", String(server.endpoints[0].split(separator: "/").last!),
            "--listen-addr", $0,
          ]
        }
        let etcd = try Etcd(
          endpoints: [gateway.endpoint], tls: Deployment.tls, credentials: Deployment.root,
          options: Deployment.options)
        let ends = Locked<(renewed: ContinuousClock.Instant, cancelled: ContinuousClock.Instant)?>(nil)
        let deletions = try await admin.watch("instance", only: .deletions)
        async let deletedAt: ContinuousClock.Instant = {
          _ = try await deletions.take(1)
          return .now
        }()
        await expectError(.sessionExpired, containing: "not renewed in time") {
          try await etcd.withSession(ttl: .seconds(15)) { session in
            try await session.put("instance", "")
            gateway.pause()
            let renewed = ContinuousClock.now
            try? await waitForCancellation()
            #expect(!session.isAlive)
            ends.update { $0 = (renewed, .now) }
          }
        }
        let end = try #require(ends.value)
        #expect(try await end.cancelled < deletedAt && end.cancelled - end.renewed > .seconds(5))
      }
    }

    @Test func `a lock that could not be released is released when the cluster returns`() async throws {
      try await Deployment.run { deployment in
        let (etcd, member) = (deployment.etcd, deployment.cluster.members[0])
        try await etcd.withSession(ttl: .seconds(600)) { session in
          try await session.withLock("lock") { _ in await member.kill() }
          try await member.start()
          try await eventually { try await etcd.read(.prefix("lock/")).count == 0 }
          try await session.withLock("lock") { _ in }
        }
      }
    }

    @Test(.enabled(if: Deployment.root == nil))
    func `a watch reports a cluster that has lost its data, and a view reloads`() async throws {
      try await Deployment.run { deployment in
        let (etcd, member) = (deployment.etcd, deployment.cluster.members[0])
        for _ in 0..<5 { try await etcd.put("old", "") }
        let events = try await etcd.watch(range: .all)
        try await etcd.withView(prefix: "") { view in
          await member.kill()
          try await eventually { !view.isConnected }
          #expect(view.snapshot["old"] != nil)
          try FileManager.default.removeItem(atPath: deployment.cluster.directory + "/m0")
          try await member.start()
          // A read is retried if the client has not noticed yet that its connection is closed. A write is not.
          #expect(try await etcd.get("old") == nil)
          try await etcd.put("new", "")
          try await eventually { view.snapshot.sorted.map(\.key) == ["new"] }
        }
        await expectError(.historyChanged, containing: "gone back") { try await events.take(1) }
      }
    }

    @Test func `a client follows the member list away from its only seed`() async throws {
      try await Deployment.run(members: 3) { deployment in
        let endpoints = Etcd.Endpoints.members(seeds: [deployment.endpoints[0]])
        try await withEtcdClient(
          endpoints: endpoints, tls: Deployment.tls, credentials: Deployment.root, options: Deployment.options
        ) { etcd in
          try await etcd.put("key", "value")
          try await eventually { etcd.endpoints.count == 3 }
          await deployment.cluster.members[0].kill()
          #expect(try await etcd.get("key")?.value == "value")
        }
      }
    }

    @Test func `closing a client ends its watches`() async throws {
      try await Deployment.run { deployment in
        let etcd = try deployment.connect(as: Deployment.root)
        var events = try await etcd.watch("key").makeAsyncIterator()
        try await etcd.put("key", "value")
        _ = try await events.next()
        await etcd.close()
        await expectError(.closed) { try await events.next() }
      }
    }
  }
}
