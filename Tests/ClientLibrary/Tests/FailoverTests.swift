import EtcdTesting
import GRPCNIOTransportHTTP2Posix
import Testing

@testable import EtcdClient

extension Faults {
  /// One endpoint stands for several servers.
  @Suite(.serialized) struct FailoverTests {
    /// A client of a name whose addresses are these endpoints. An empty list is a failure of DNS.
    func connect(toNameOf endpoints: Locked<[String]>) throws -> Etcd {
      let book = AddressBook { _, _ in
        guard !endpoints.value.isEmpty else { throw NeverHappened() }
        return endpoints.value.map { .ipv4(host: "127.0.0.1", port: port(of: $0)) }
      }
      let caller = try Caller(
        endpoints: ["localhost:1"], tls: Deployment.tls, credentials: Deployment.root,
        options: Deployment.options, addresses: book)
      return Etcd(caller, timeout: Deployment.options.timeout)
    }

    @Test func `a name fails over among its addresses, also while DNS is down`() async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { first in
          try await Balancer.run(deployment.endpoints) { second in
            let answer = Locked([first.endpoint, second.endpoint])
            let etcd = try connect(toNameOf: answer)
            try await etcd.put("key", "value")
            answer.update { $0 = [] }
            for silent in [first, second] {
              silent.latency.update { $0 = .seconds(3_600) }
              #expect(try await etcd.get("key")?.value == "value")
              try await connect(toNameOf: Locked([first.endpoint, second.endpoint])).put("other", "")
              silent.latency.update { $0 = .zero }
            }
            #expect(try await etcd.get("other")?.version == 2)
          }
        }
      }
    }

    @Test func `a name that does not resolve is unreachable`() async throws {
      await expectError(.unreachable, containing: "NeverHappened") {
        try await connect(toNameOf: Locked([])).timeout(.seconds(5)).put("key", "")
      }
    }

    @Test func `calls leave a backend without a leader, with a bounded number of connections`() async throws {
      try await Deployment.run(members: 2) { broken in
        // Authentication needs a quorum.
        _ = try await broken.admin.get("key")
        await broken.cluster.members[1].kill()
        try await eventually {
          try await broken.admin.maintenance.status(of: broken.endpoints[0]).leader == nil
        }
        try await Balancer.run([broken.endpoints[0]]) { balancer in
          let etcd = try Etcd(endpoints: [balancer.endpoint], tls: Deployment.tls, options: Deployment.options)
          let start = ContinuousClock.now
          await withDiscardingTaskGroup { group in
            for _ in 0..<10 {
              group.addTask {
                await #expect(throws: EtcdError.self) { try await etcd.timeout(.seconds(3)).leases.list() }
              }
            }
          }
          #expect(Double(balancer.connectionCount) < 5 + (.now - start) / .milliseconds(200))
          try await Deployment.run { healthy in
            if Deployment.root != nil { try await healthy.admin.auth.disable() }
            balancer.backends.update { $0 += healthy.endpoints }
            let lease = try await etcd.leases.grant(ttl: .seconds(600)).id
            #expect(try await healthy.cluster.client.leases.list().contains(lease))
          }
        }
      }
    }

    @Test func `a session, a view and cancelled calls leave a silent backend`() async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { backend in
          try await Balancer.run([backend.endpoint]) { balancer in
            let (etcd, impatient) = (
              try Deployment.connect(to: balancer.endpoint), try Deployment.connect(to: balancer.endpoint)
            )
            _ = try await impatient.get("key")
            try await etcd.withSession(ttl: .seconds(12)) { _ in
              try await etcd.withView(prefix: "key") { view in
                try await eventually { view.isConnected }
                backend.latency.update { $0 = .seconds(3_600) }
                balancer.backends.update { $0 = deployment.endpoints }
                async let ttl: Void = Task.sleep(for: .seconds(12))
                try await deployment.admin.put("key", "new")
                try await eventually {
                  let read = Task { try await impatient.get("key") }
                  try await Task.sleep(for: .milliseconds(300))
                  read.cancel()
                  return (try? await read.value) != nil
                }
                try await eventually { view.snapshot["key"] != nil }
                try await ttl
              }
            }
          }
        }
      }
    }

    @Test func `a large response on a slow link is not requested again`() async throws {
      try await Deployment.run { deployment in
        try await deployment.etcd.put("key", [UInt8](repeating: 0, count: 1_400_000))
        try await Balancer.run(deployment.endpoints) { balancer in
          let etcd = try Deployment.connect(to: balancer.endpoint)
          _ = try await etcd.get("other")
          let connections = balancer.connectionCount
          // The balancer passes on at most 64 KiB at a time.
          balancer.pause.update { $0 = .milliseconds(150) }
          #expect(try await etcd.get("key") != nil)
          #expect(balancer.connectionCount == connections)
        }
      }
    }

    @Test func `a revocation whose response is lost leaves a new lease with the same ID alone`() async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { balancer in
          let leases = try Deployment.connect(to: balancer.endpoint).timeout(.seconds(60)).leases
          let id = try await leases.grant(ttl: .seconds(600)).id
          balancer.latency.update { $0 = .seconds(3_600) }
          let revocation = Task { try await leases.revoke(id) }
          try await eventually { try await deployment.etcd.leases.get(id) == nil }
          _ = try await deployment.etcd.leases.grant(ttl: .seconds(600), id: id)
          balancer.latency.update { $0 = .zero }
          balancer.closeConnections()
          await expectError(.outcomeUnknown) { try await revocation.value }
          #expect(try await deployment.etcd.leases.get(id) != nil)
        }
      }
    }

    @Test func `a slow server still serves reads, and gets a write once`() async throws {
      try await Deployment.run { deployment in
        try await Balancer.run(deployment.endpoints) { balancer in
          let etcd = try Deployment.connect(to: balancer.endpoint).timeout(.seconds(60))
          try await etcd.put("key", "1")
          balancer.latency.update { $0 = .milliseconds(2_200) }
          #expect(try await etcd.get("key")?.value == "1")
          try await etcd.put("key", "2")
          #expect(try await deployment.admin.get("key")?.version == 2)
        }
      }
    }
  }
}
