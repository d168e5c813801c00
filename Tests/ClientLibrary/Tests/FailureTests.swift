import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Separate {
  /// These run through the proxy too.
  @Suite struct FailureTests {
    @Test func `a compacted revision is reported by reads, lists and watches`() async throws {
      try await Deployment.run { deployment in
        let etcd = deployment.etcd
        let old = try await etcd.put("a", "1").revision
        try await etcd.put("b", "1")
        var list = etcd.list(.all, pageSize: 1).makeAsyncIterator()
        _ = try await list.next()
        try await etcd.put("a", "2")
        let new = try await etcd.put("a", "3").revision
        try await etcd.compact(to: new, waitsForRemoval: true)
        await expectError(.compacted) { try await etcd.get("a", options: .init(revision: old)) }
        await expectError(.compacted) { try await list.next() }
        // A proxy that still has the events may deliver them.
        await expectError(.compacted, containing: "before \(new)") {
          try await deployment.admin.watch("a", from: old).take(1)
        }
      }
    }

    @Test func `a view reloads after a compaction`() async throws {
      try await Deployment.run { deployment in
        let etcd = deployment.etcd
        try await etcd.put("gone", "1")
        let view = try await Etcd.View(etcd, range: .all)
        try await etcd.delete("gone")
        try await etcd.compact(to: try await etcd.put("new", "1").revision)
        let follower = Task { try await view.run() }
        defer { follower.cancel() }
        try await etcd.put("newer", "1")
        try await eventually {
          view.snapshot["gone"] == nil && view.snapshot["new"] != nil && view.snapshot["newer"] != nil
        }
      }
    }

    @Test func `a watch and a session survive the loss of each member`() async throws {
      try await Deployment.run(members: 3) { deployment in
        let etcd = deployment.etcd
        let events = try await etcd.watch("key")
        let versions = Locked<[Int64]>([])
        let watcher = Task {
          for try await event in events { versions.update { $0.append(event.entry?.version ?? 0) } }
        }
        defer { watcher.cancel() }
        try await etcd.withSession(ttl: .seconds(30)) { _ in
          for member in deployment.cluster.members {
            await member.kill()
            try await eventually {
              do { try await etcd.put("key", member.name) } catch EtcdError.Code.outcomeUnknown { return false }
              return true
            }
            let version = try #require(try await etcd.get("key")).version
            try await eventually { versions.value.last ?? 0 >= version }
            try await member.start()
            try await deployment.cluster.waitUntilReady()
          }
        }
        #expect(versions.value == Array(1...Int64(versions.value.count)))
      }
    }

    @Test(.enabled(if: Deployment.root != nil)) func `users get specific errors, and tokens are renewed`()
      async throws
    {
      try await Deployment.run { deployment in
        let (auth, permission) = (
          deployment.admin.auth,
          Etcd.Permission(
            .readWrite, Deployment.route == "namespace" ? .prefix("tenant/app/") : .prefix("app/"))
        )
        try await auth.addRole("app")
        try await auth.grantPermission(permission, to: "app")
        try await auth.addUser("alice", password: "wonder")
        try await auth.grantRole("app", to: "alice")
        await expectError(.authenticationFailed, containing: "alice") {
          try await deployment.connect(as: .init(user: "alice", password: "wrong")).get("app/key")
        }
        let anonymous = await #expect(throws: EtcdError.self) {
          try await deployment.connect(as: nil).get("app/key")
        }
        #expect([.authenticationFailed, .permissionDenied].contains(anonymous?.code))
        let alice = try deployment.connect(as: .init(user: "alice", password: "wonder"))
        let events = try await alice.watch(prefix: "app/")
        await expectError(.permissionDenied) { try await alice.put("other", "") }
        await expectError(.permissionDenied) { try await alice.watch(range: .from("app/", to: "b")).take(1) }
        // This invalidates her tokens.
        try await auth.changePassword(of: "alice", to: "wonder")
        try await alice.put("app/key", "1")
        try await deployment.cluster.members[0].restart()
        #expect(try await events.take(1).map(\.entry?.version) == [1])
        #expect(try await alice.get("app/key")?.value == "1")
        await alice.close()
      }
    }

    @Test(.enabled(if: Deployment.tls != nil)) func `each certificate problem is named`() async throws {
      try await Deployment.run { deployment in
        func read(_ change: (inout Etcd.TLS) -> Void) async throws {
          var tls = Deployment.tls!
          change(&tls)
          _ = try await withEtcdClient(
            endpoints: .urls(deployment.endpoints), tls: tls, credentials: Deployment.root
          ) { try await $0.get("key") }
        }
        let stranger = Deployment.certificates! + "/stranger.pem"
        try await read { $0.serverName = "localhost" }
        await expectError(.tls, containing: "trusted CA") { try await read { $0.caFile = stranger } }
        let misnamed = ["--cert-file", "--key-file"].flatMap {
          [$0, Deployment.certificates! + "/misnamed.pem"]
        }
        await expectError(.tls, containing: "host name") { try await Deployment.run(flags: misnamed) { _ in } }
        await expectError(.tls, containing: "client certificate") {
          try await read { ($0.certificateFile, $0.keyFile) = (nil, nil) }
        }
        await expectError(.tls, containing: "client certificate") {
          try await read { ($0.certificateFile, $0.keyFile) = (stranger, stranger) }
        }
        await expectError(.tls, containing: "/missing.pem") { try await read { $0.caFile = "/missing.pem" } }
        await expectError(.tls, containing: "key") { try await read { $0.keyFile = stranger } }
      }
    }
  }
}
