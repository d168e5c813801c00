import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Faults {
  @Suite(.serialized, .enabled(if: Deployment.tls != nil)) struct SecurityTests {
    func path(_ name: String) -> String { "\(Deployment.certificates!)/\(name).pem" }

    func tls(_ name: String) throws -> Etcd.TLS {
      let pair = try String(contentsOfFile: path(name), encoding: .utf8).trimmingCharacters(in: .newlines)
      return .pem(ca: try String(contentsOfFile: path("ca"), encoding: .utf8), certificate: pair, key: pair)
    }

    func read(_ deployment: Deployment, with tls: Etcd.TLS) async throws {
      _ = try await withEtcdClient(
        endpoints: .urls(deployment.endpoints), tls: tls, credentials: Deployment.root,
        options: Deployment.options
      ) {
        try await $0.get("key")
      }
    }

    @Test(arguments: ["ed25519", "p521"]) func `each key type works on both sides`(name: String) async throws {
      try await Deployment.run(flags: ["--cert-file", path(name), "--key-file", path(name)]) {
        try await read($0, with: tls(name))
      }
    }

    @Test(.enabled(if: !Deployment.isGo)) func `an unsupported server key is named as the cause`() async {
      await expectError(.tls, containing: "the server's key type or cipher suites (") {
        try await Deployment.run(flags: ["--cert-file", path("ed448"), "--key-file", path("ed448")]) { _ in }
      }
    }

    @Test func `certificates from memory can rotate, and their errors are named`() async throws {
      try await Deployment.run { deployment in
        let name = Locked("stranger")
        let etcd = try Etcd(
          endpoints: .urls(deployment.endpoints), tls: .rotating { try tls(name.value) },
          credentials: Deployment.root, options: Deployment.options)
        await expectError(.tls, containing: "client certificate") { try await etcd.get("key") }
        name.update { $0 = "missing" }
        await expectError(.tls, containing: "could not provide") { try await etcd.put("key", "") }
        name.update { $0 = "client" }
        try await etcd.put("key", "")
        await expectError(.tls, containing: "`ca`") { try await read(deployment, with: .pem(ca: "")) }
        await expectError(.invalidArgument, containing: "both") {
          try await read(deployment, with: .pem(key: ""))
        }
      }
    }

    @Test func `a view outlasts the rotation of a password and of a user`() async throws {
      try await Deployment.run { deployment in
        let (admin, member) = (deployment.admin, deployment.cluster.members[0])
        for user in ["alice", "bob"] {
          try await admin.auth.addUser(user, password: "old")
          try await admin.auth.grantRole("root", to: user)
        }
        let current = Locked(Etcd.Credentials(user: "alice", password: "old"))
        let etcd = try deployment.connect(as: .rotating { current.value })
        try await etcd.withView(prefix: "key") { view in
          try await admin.auth.changePassword(of: "alice", to: "new")
          try await member.restart()
          await expectError(.authenticationFailed, containing: "alice") { try await etcd.get("key") }
          current.update { $0 = .init(user: "alice", password: "new") }
          try await etcd.put("key", "1")
          try await eventually { view.snapshot["key"]?.value == "1" }
          // The view is now alone, so the call of its stream is the one that renews the token.
          try await member.restart()
          try await admin.update("key") { _ in "restarted" }
          try await eventually { view.snapshot["key"]?.value == "restarted" }
          current.update { $0 = .init(user: "bob", password: "old") }
          try await admin.auth.deleteUser("alice")
          try await etcd.put("key", "2")
          try await eventually { view.snapshot["key"]?.value == "2" }
        }
      }
    }
  }
}
