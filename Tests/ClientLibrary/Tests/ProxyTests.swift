import EtcdClient
import EtcdTesting
import Testing

extension Separate {
  @Suite(.enabled(if: Deployment.route == "members" && !Deployment.isGo)) struct ProxyTests {
    @Test func `a readonly proxy serves reads and views, and refuses writes`() async throws {
      try await Deployment.run(route: "readonly") { deployment in
        let etcd = deployment.etcd
        try await deployment.admin.put("key", "1")
        #expect(
          try await etcd.transaction(if: [.exists("key")], then: [.get("key")]).entries.map(\.value) == ["1"])
        try await etcd.withView(prefix: "") { view in
          try await deployment.admin.put("key", "2")
          try await eventually { view.snapshot["key"]?.value == "2" }
        }
        await expectError(.permissionDenied, containing: "readonly") { try await etcd.put("key", "3") }
        await expectError(.permissionDenied, containing: "readonly") { try await etcd.withSession { _ in } }
      }
    }

    @Test func `a mirror reports its staleness during an outage`() async throws {
      try await Deployment.run { deployment in
        try await deployment.admin.put("key", "value")
        let mirror = try await Deployment.startProxy(
          "mirror", deployment.cluster, deployment.admin, flags: ["--stale", "1h"])
        try await withEtcdClient(
          endpoints: [mirror.endpoint], tls: Deployment.tls, credentials: Deployment.root,
          options: Deployment.options
        ) { etcd in
          let security =
            Deployment.certificates.map { "--cacert \($0)/ca.pem --cert \($0)/client.pem https://" }
            ?? "http://"
          let isLoaded =
            "curl -s --noproxy '*' \(security)\(mirror.endpoint)/metrics | grep -q '^etcd_proxy_mirror_age_seconds [0-9]'"
          try await eventually { try await shell(isLoaded) }
          // With users, a mirror serves only the ranges for which it has learned the permission.
          for range in [Etcd.KeyRange.key("key"), .key("absent"), .all, .from("\0", to: "\0\0")] {
            #expect(try await etcd.read(range).staleness == nil)
          }
          await deployment.cluster.members[0].kill()
          let entry = try #require(try await etcd.get("key"))
          #expect(entry.value == "value" && entry.staleness ?? .zero >= .seconds(1))
          #expect(try await etcd.read(.key("absent")).staleness != nil)
          #expect(try await etcd.list(.all).all.first?.staleness != nil)
          try await etcd.withView(prefix: "") { view in
            let loaded = try #require(view.snapshot.staleness)
            try await eventually { try #require(view.snapshot.staleness) > loaded }
            #expect(view.snapshot["key"] != nil && !view.isConnected)
            try await deployment.cluster.members[0].start()
            try await eventually { view.snapshot.staleness == nil && view.isConnected }
            await deployment.cluster.members[0].kill()
            try await eventually { view.snapshot.staleness != nil && !view.isConnected }
          }
        }
      }
    }
  }
}
