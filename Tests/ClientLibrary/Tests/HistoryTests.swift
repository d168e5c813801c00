import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Faults {
  @Suite(.serialized) struct HistoryTests {
    @Test(arguments: Deployment.isGo ? ["members"] : ["members", "grpc", "mirror", "namespace"])
    func `an idle watch resumes after a compaction`(route: String) async throws {
      try await Deployment.run(route: route) { deployment in
        try await Balancer.run(deployment.endpoints) { link in
          let etcd = try Deployment.connect(to: link.endpoint)
          var events = try await etcd.watch("key").makeAsyncIterator()
          try await etcd.put("key", "1")
          _ = try await events.next()
          try await deployment.admin.put("other", "")
          try await deployment.admin.compact(to: try await deployment.admin.put("other", "").revision)
          // Several checks of the watch, which an application cannot observe.
          try await Task.sleep(for: .seconds(12))
          link.closeConnections()
          try await deployment.etcd.put("key", "2")
          #expect(try await events.next()?.entry?.value == "2")
        }
      }
    }

    @Test(.enabled(if: Deployment.root != nil)) func `a client with a token works after a restore`()
      async throws
    {
      try await Deployment.run { deployment in
        let (cluster, admin) = (deployment.cluster, deployment.admin)
        for _ in 0..<50 { try await admin.put("key", "saved") }
        let peer = try await admin.cluster.members()[0].peerURLs[0]
        try #require(try await shell("\(deployment.etcdctl) snapshot save \(cluster.directory)/backup"))
        let etcd = try deployment.connect(as: Deployment.root)
        var events = try await etcd.watch("key").makeAsyncIterator()
        let saved = try await etcd.put("key", "lost").revision
        _ = try await events.next()
        await cluster.members[0].kill()
        try FileManager.default.removeItem(atPath: cluster.directory + "/m0")
        let flags =
          "--name m0 --data-dir \(cluster.directory)/m0 --initial-cluster m0=\(peer) --initial-advertise-peer-urls \(peer)"
        let restore = "\(Deployment.etcdctl) snapshot restore \(cluster.directory)/backup \(flags)"
        // The etcdctl of Go etcd 3.4 never bumps the revision, and lacks the flag.
        if try await !shell("\(restore) --bump-revision 0") { try #require(try await shell(restore)) }
        try await cluster.members[0].start()
        #expect(try await etcd.get("key")?.value == "saved")
        await expectError(.historyChanged) { try await events.next() }
        await expectError(.historyChanged, containing: "restored") {
          try await etcd.watch("key", from: saved + 1)
        }
        _ = try await etcd.watch("key", from: saved)
      }
    }
  }
}
