import EtcdClient
import Foundation
import Testing

extension Shared {
  @Suite struct WatchTests {
    let etcd = Deployment.shared!.etcd.namespace(Shared.freshPrefix)

    @Test func `a watch has every change after its creation, even before it is iterated`() async throws {
      try await etcd.put("w/a", "before")
      let events = try await etcd.watch(prefix: "w/", includesPrevious: true)
      let first = try await etcd.transaction(then: [.put("w/a", "1"), .put("other", "2"), .put("w/b", "3")])
        .revision
      let second = try await etcd.delete("w/a").revision
      let seen = try await events.take(3)
      #expect(seen.map(\.key) == ["w/a", "w/b", "w/a"] && seen.map(\.revision) == [first, first, second])
      #expect(
        seen.map(\.entry?.value) == ["1", "3", nil] && seen.map(\.previous?.value) == ["before", nil, "1"])
      #expect(seen.map(\.isLastOfRevision) == [false, true, true])
    }

    @Test func `a watch starts at a revision, and filters`() async throws {
      let start = try await etcd.put("key", "1").revision
      try await etcd.delete("key")
      try await etcd.put("key", "2")
      #expect(try await etcd.watch("key", from: start, only: .puts).take(2).map(\.entry?.value) == ["1", "2"])
      #expect(try await etcd.watch("key", from: start, only: .deletions).take(1).map(\.entry) == [nil])
    }

    @Test func `cancelling a watch throws instead of ending it quietly`() async throws {
      let events = try await etcd.watch("key")
      let count = Locked(0)
      let task = Task { for try await _ in events { count.update { $0 += 1 } } }
      try await etcd.put("key", "value")
      try await eventually { count.value == 1 }
      task.cancel()
      await #expect(throws: CancellationError.self) { try await task.value }
    }

    @Test func `a view follows whole transactions`() async throws {
      _ = try await etcd.transaction(then: [.put("a", "0"), .put("b", "0"), .put("gone", "")])
      try await etcd.withView(prefix: "") { view in
        #expect(view.snapshot.sorted.map(\.key) == ["a", "b", "gone"])
        async let following: Void = {
          for await snapshot in view.updates {
            #expect(snapshot["a"]?.value == snapshot["b"]?.value)
            if snapshot["a"]?.value == "20" { break }
          }
        }()
        for number in 1...20 {
          _ = try await etcd.transaction(then: [
            .put("a", "\(number)"), .put("b", "\(number)"), .delete("gone"),
          ])
        }
        await following
        #expect(view.snapshot["gone"] == nil)
        try await eventually { view.isConnected }
      }
    }
  }
}
