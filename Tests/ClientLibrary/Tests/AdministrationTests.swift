import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Separate {
  @Suite(.enabled(if: Deployment.route == "members")) struct AdministrationTests {
    @Test(.enabled(if: Deployment.root == nil))
    func `users and roles are managed while a client keeps working`() async throws {
      try await Deployment.run(flags: ["--bcrypt-cost", "4"]) { deployment in
        let root = try deployment.connect(as: .init(user: "root", password: "secret"))
        let auth = root.auth
        try await auth.addUser("root", password: "secret")
        try await auth.grantRole("root", to: "root")
        try await auth.enable()
        await expectError(.authenticationFailed, containing: "requires a user") {
          try await deployment.etcd.get("key")
        }
        try await auth.addRole("app")
        await expectError(.rejected, containing: "already exists") { try await auth.addRole("app") }
        let permissions = [
          Etcd.Permission(.read, .all), .init(.write, .key("a")), .init(.readWrite, .prefix("b/")),
        ]
        for permission in permissions { try await auth.grantPermission(permission, to: "app") }
        #expect(try await auth.permissions(of: "app") == permissions)
        try await auth.revokePermission(on: .all, from: "app")
        #expect(try await auth.permissions(of: "app") == Array(permissions[1...]))
        try await auth.addUser("certificate", password: nil)
        try await auth.grantRole("app", to: "certificate")
        #expect(try await auth.roles(of: "certificate") == ["app"])
        try await auth.revokeRole("app", from: "certificate")
        try await auth.deleteRole("app")
        try await auth.deleteUser("certificate")
        #expect(try await auth.users() == ["root"])
        #expect(try await !auth.roles().contains("app"))
        if !Deployment.isGo { #expect(try await auth.isEnabled()) }
        try await auth.disable()
        try await root.put("key", "value")
        await root.close()
      }
    }

    @Test func `members are added, removed and moved`() async throws {
      try await Deployment.run { deployment in
        let cluster = deployment.etcd.cluster
        let learner = try await cluster.add(peerURLs: ["http://127.0.0.1:1"], asLearner: true)
        #expect(try await cluster.members().filter { $0.role == .learner } == [learner])
        // Go etcd takes a learner for caught up while the log is short.
        for _ in 0..<20 { try await deployment.etcd.put("key", "") }
        await expectError(.rejected, containing: "in sync") { try await cluster.promote(learner.id) }
        try await cluster.remove(learner.id)
        let members = try await cluster.members()
        #expect(members.map(\.clientURLs) == [deployment.endpoints])
        try await cluster.update(members[0].id, peerURLs: ["http://127.0.0.1:2"])
        #expect(try await cluster.members().map(\.peerURLs) == [["http://127.0.0.1:2"]])
      }
    }

    @Test func `members are inspected, defragmented and saved`() async throws {
      try await Deployment.run(members: 3, flags: ["--election-timeout", "4000"]) { deployment in
        let (etcd, maintenance) = (deployment.etcd, deployment.etcd.maintenance)
        let revision = try await etcd.put("key", Data(count: 200_000)).revision
        let leader = try await deployment.cluster.leader(using: etcd)
        let follower = try #require(deployment.cluster.members.first { $0 !== leader })
        try await maintenance.moveLeader(
          from: leader.endpoint, to: try await maintenance.status(of: follower.endpoint).member)
        try await eventually { try await deployment.cluster.leader(using: etcd) === follower }
        try await eventually { try await maintenance.status(of: follower.endpoint).revision == revision }
        try await maintenance.defragment(leader.endpoint)
        #expect(try await maintenance.hash(of: leader.endpoint) == maintenance.hash(of: follower.endpoint))
        let path = deployment.cluster.directory + "/snapshot"
        try await maintenance.snapshot(of: leader.endpoint).reduce(Data()) { $0 + $1.data }.write(
          to: URL(fileURLWithPath: path))
        #expect(try await shell("\(Deployment.etcdctl) snapshot restore \(path) --data-dir \(path).restored"))
        if !Deployment.isGo {
          try await maintenance.downgrade(to: "3.6", validateOnly: true)
          await expectError(.invalidArgument, containing: "downgrade target") {
            try await maintenance.downgrade(to: "3.1")
          }
        }
      }
    }

    @Test func `the quota raises an alarm, which can be cleared`() async throws {
      try await Deployment.run(flags: ["--quota-backend-bytes", "1000000"]) { deployment in
        let (etcd, maintenance) = (deployment.etcd, deployment.etcd.maintenance)
        await expectError(.noSpace) { try await etcd.put("key", Data(count: 1_200_000)) }
        try await eventually { try await maintenance.alarms().map(\.name) == ["NOSPACE"] }
        for alarm in try await maintenance.alarms() { try await maintenance.disarm(alarm) }
        #expect(try await maintenance.alarms().isEmpty)
      }
    }
  }
}
