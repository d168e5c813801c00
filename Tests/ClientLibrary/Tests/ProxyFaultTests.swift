import EtcdClient
import EtcdTesting
import Testing

extension Faults {
  @Suite(.serialized) struct ProxyFaultTests {
    @Test(.enabled(if: !Deployment.isGo), arguments: [[], ["--stale", "1h"]])
    func `views, watches and reads leave a mirror that has lost its cluster`(flags: [String]) async throws {
      try await Deployment.run { deployment in
        let (cluster, admin) = (deployment.cluster, deployment.admin)
        try await admin.put("key", "old")
        try await Balancer.run(deployment.endpoints) { link in
          let upstream = (Deployment.tls == nil ? "http://" : "https://") + link.endpoint
          let cutOff = try await Deployment.startProxy(
            "mirror", cluster, admin, upstream: upstream, flags: flags)
          let healthy = try await Deployment.startProxy("mirror", cluster, admin, flags: flags)
          try await Balancer.run([cutOff.endpoint]) { balancer in
            let (etcd, reader) = (
              try Deployment.connect(to: balancer.endpoint), try Deployment.connect(to: balancer.endpoint)
            )
            let events = try await etcd.watch("key")
            async let first = events.take(1)
            try await etcd.withView(prefix: "key") { view in
              try await eventually { view.isConnected }
              _ = try await reader.get("key")
              balancer.backends.update { $0 = [healthy.endpoint] }
              link.backends.update { $0 = [] }
              link.closeConnections()
              try await admin.put("key", "new")
              let bound = ContinuousClock.now + .seconds(5)
              try await eventually {
                let claimsToBeCurrent = .now > bound && view.isConnected
                #expect(!claimsToBeCurrent || view.snapshot["key"]?.value == "new")
                return claimsToBeCurrent
              }
              #expect(view.snapshot.staleness == nil)
            }
            #expect(try await first.first?.entry?.value == "new")
            try await eventually { try await reader.get("key")?.value == "new" }
          }
        }
      }
    }

    @Test(.enabled(if: Deployment.isGo && Deployment.tls == nil))
    func `an idle view stays connected behind Go's proxy, which reports no progress`() async throws {
      try await Deployment.run(route: "grpc") { deployment in
        try await deployment.admin.put("key", "")
        try await deployment.etcd.withView(prefix: "key") { view in
          try await deployment.admin.put("other", "")
          try await Task.sleep(for: .seconds(6))
          try await eventually { view.isConnected }
        }
      }
    }

    @Test(.enabled(if: !Deployment.isGo), arguments: ["http", "grpc"])
    func `a write that a proxy cannot forward is safe to retry`(route: String) async throws {
      try await Deployment.run(route: route) { deployment in
        let etcd = deployment.etcd.timeout(.seconds(8))
        await deployment.cluster.members[0].kill()
        await expectError(.unavailable) { try await etcd.timeout(.seconds(2)).get("key") }
        await expectError(.unavailable) { try await etcd.put("key", "value") }
      }
    }
  }
}
