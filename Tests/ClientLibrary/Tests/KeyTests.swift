import EtcdClient
import Foundation
import Testing

extension Shared {
  @Suite struct KeyTests {
    struct Settings: Codable, Equatable {
      var mode: String
      var limit: Int
    }

    let prefix = Shared.freshPrefix
    var etcd: Etcd { Deployment.shared!.etcd.namespace(prefix) }

    @Test func `a key is written, read at any revision, and deleted`() async throws {
      let first = try await etcd.put("mode", "blue")
      let second = try await etcd.put("mode", "green", returnsPrevious: true)
      #expect(second.previous.map(\.value) == ["blue"])
      let entry = try #require(try await etcd.get("mode"))
      #expect((entry.key, entry.value, entry.version) == ("mode", "green", 2))
      #expect((entry.createRevision, entry.modRevision) == (first.revision, second.revision))
      #expect(entry.lease == nil && entry.staleness == nil)
      #expect(try await etcd.get("mode", options: .init(revision: first.revision))?.value == "blue")
      #expect(try await etcd.delete("mode", returnsPrevious: true).previous == [entry])
      #expect(try await etcd.delete("mode").count == 0)
      #expect(try await etcd.get("mode") == nil)
      await expectError(.futureRevision) { try await etcd.get("mode", options: .init(revision: 1 << 40)) }
    }

    @Test func `binary keys keep their bytes, and a prefix may end in 0xFF`() async throws {
      let keys: [[UInt8]] = [[0], [1, 0xFF], [1, 0xFF, 0], [1, 0xFF, 0xFF], [2], [0xFF], [0xFF, 0xFF]]
      for key in keys { try await etcd.put(key, key) }
      func listed(_ range: Etcd.KeyRange) async throws -> [[UInt8]] {
        try await etcd.list(range, pageSize: 2).all.map { Array($0.key.data) }
      }
      #expect(try await listed(.all) == keys)
      #expect(try await listed(.prefix([UInt8]([1, 0xFF]))) == Array(keys[1...3]))
      #expect(try await listed(.prefix([UInt8]([0xFF]))) == Array(keys[5...]))
      #expect(try await listed(.from([UInt8]([2]))) == Array(keys[4...]))
    }

    @Test func `a namespace cannot reach its neighbors`() async throws {
      for key in ["a", "b/1", "b/2", "b0", "c"] { try await etcd.put(key, key) }
      let inner = etcd.namespace("b/")
      #expect(try await inner.read(.from("2")).entries.map(\.key) == ["2"])
      #expect(try await inner.delete(range: .all).count == 2)
      #expect(try await etcd.list(prefix: "").all.map(\.key) == ["a", "b0", "c"])
      #expect(try await Deployment.shared!.etcd.get(prefix + "a")?.value == "a")
    }

    @Test func `arguments that etcd would read as everything are refused`() async throws {
      try await etcd.put("key", "value")
      await expectError(.invalidArgument, containing: "every key") { try await etcd.delete(prefix: "") }
      await expectError(.invalidArgument) { try await etcd.delete(range: .from("a", to: "\0")) }
      await expectError(.invalidArgument) { try await etcd.delete(range: .from("key", to: "")) }
      await expectError(.invalidArgument) { try await etcd.put("", "value") }
      await expectError(.invalidArgument) { try await etcd.read(.all, options: .init(revision: 0)) }
      await expectError(.invalidArgument) { try await etcd.list(.all, pageSize: 0).all }
      #expect(try await etcd.get("key") != nil)
    }

    @Test func `a read can be limited, sorted, filtered and counted`() async throws {
      var revisions: [Int64] = []
      for (key, value) in [("c", "1"), ("a", "3"), ("b", "2")] {
        revisions.append(try await etcd.put(key, value).revision)
      }
      let page = try await etcd.read(.all, options: .init(limit: 2, keysOnly: true))
      #expect(
        page.entries.map(\.key) == ["a", "b"] && page.entries[0].value == "" && page.hasMore && page.count == 3)
      #expect(
        try await etcd.read(.all, options: .init(sortedBy: .value, descending: true)).entries.map(\.key) == [
          "a", "b", "c",
        ])
      #expect(
        try await etcd.read(.all, options: .init(sortedBy: .createRevision)).entries.map(\.key) == [
          "c", "a", "b",
        ])
      #expect(
        try await etcd.read(.all, options: .init(modRevisions: revisions[1]...revisions[1])).entries.map(\.key)
          == ["a"])
      let counted = try await etcd.read(.all, options: .init(limit: 0))
      #expect(counted.entries.isEmpty && counted.count == 3)
    }

    @Test func `a list shows one revision, whatever is written between its pages`() async throws {
      let keys = (10..<35).map { "k\($0)" }
      _ = try await etcd.transaction(then: keys.map { .put($0, "old") })
      var seen: [Etcd.KeyValue] = []
      for try await entry in etcd.list(prefix: "k", pageSize: 10) {
        if seen.isEmpty {
          _ = try await etcd.transaction(then: [.put("k30", "new"), .delete("k31"), .put("k99", "new")])
        }
        seen.append(entry)
      }
      #expect(seen.map(\.key.string) == keys && seen.allSatisfy { $0.value == "old" })
    }

    @Test func `a response may exceed the 4 MiB that gRPC allows by default`() async throws {
      for number in 0..<5 { try await etcd.put("\(number)", Data(count: 1 << 20)) }
      #expect(try await etcd.read(.all).entries.map(\.value.data.count) == Array(repeating: 1 << 20, count: 5))
      await expectError(.invalidArgument) { try await etcd.put("large", Data(count: 3 << 20)) }
    }

    /// A write fails if its connection is closed, for example because of too many pings or resets from the server.
    @Test func `hundreds of calls in a row keep their connection`() async throws {
      let own = try Deployment.shared!.connect(as: Deployment.root).namespace(prefix)
      for _ in 0..<300 {
        async let read = own.get("key", options: .init(serializable: true))
        try await own.put("key", "value")
        _ = try await read
      }
      await own.close()
    }

    @Test func `a Codable value is stored as JSON`() async throws {
      try await etcd.put("settings", json: Settings(mode: "a/b", limit: 3))
      #expect(try await etcd.get("settings")?.value == #"{"limit":3,"mode":"a/b"}"#)
      #expect(try await etcd.get("settings", as: Settings.self) == Settings(mode: "a/b", limit: 3))
      #expect(try await etcd.get("other", as: Settings.self) == nil)
      await expectError(.invalidData, containing: "\"settings\"") {
        try await etcd.get("settings", as: [Int].self)
      }
    }

    @Test func `a transaction takes the branch that its conditions choose`() async throws {
      let revision = try await etcd.put("/n", "7").revision
      let won = try await etcd.transaction(
        if: [.modRevision("/n") == revision], then: [.put("/n", "8")], else: [.get("/n")])
      let lost = try await etcd.transaction(
        if: [.modRevision("/n") == 7], then: [.put("/n", "9")], else: [.get("/n")])
      #expect(won.succeeded && !lost.succeeded && lost.entries.map(\.value) == ["8"])
      let holding: [Etcd.Condition] = [
        .value("/n") == "8", .value("/n") > "7", .version("/n") != 1, .createRevision("/n") < won.revision,
        .exists("/n"), .missing("/m"),
        .lease("/n") == 0, .modRevision(in: .prefix("/")) < won.revision + 1,
      ]
      #expect(try await etcd.transaction(if: holding, then: [.get("/n")]).succeeded)
      let nested = try await etcd.transaction(then: [
        .transaction(if: [.missing("/n")], then: [], else: [.get("/n")]), .delete("/m"),
      ])
      #expect(nested.entries.map(\.key) == ["/n"] && nested.responses.count == 2)
    }

    @Test func `concurrent updates lose no change, and keep the lease`() async throws {
      try await withThrowingDiscardingTaskGroup { group in
        for _ in 0..<8 {
          group.addTask { for _ in 0..<5 { try await etcd.update("count", default: 0) { $0 += 1 } } }
        }
      }
      #expect(try await etcd.get("count", as: Int.self) == 40)
      let lease = try await etcd.leases.grant(ttl: .seconds(600)).id
      try await etcd.put("text", "a", lease: lease)
      #expect(try await etcd.update("text") { $0!.value.string + "b" } == "ab")
      #expect(try await etcd.get("text")?.lease == lease)
    }

    @Test func `a lease is granted, renewed, inspected and revoked`() async throws {
      let lease = try await etcd.leases.grant(ttl: .milliseconds(599_500))
      #expect(lease.grantedTTL == .seconds(600))
      try await etcd.put("key", "value")
      _ = try await etcd.transaction(then: [.setLease(of: "key", to: lease.id)])
      _ = try await etcd.transaction(then: [.setValue(of: "key", to: "new")])
      #expect(try await etcd.leases.renew(lease.id) > .seconds(500))
      try await eventually { try await etcd.leases.get(lease.id, includesKeys: true)?.keys == ["key"] }
      try await eventually { try await etcd.leases.list().contains(lease.id) }
      for _ in 0..<2 { try await etcd.leases.revoke(lease.id) }
      try await eventually { try await etcd.get("key") == nil }
      #expect(try await etcd.leases.get(lease.id) == nil)
      await expectError(.leaseNotFound) { try await etcd.leases.renew(lease.id) }
      await expectError(.leaseNotFound) { try await etcd.put("key", "value", lease: lease.id) }
    }
  }
}
