import EtcdClient
import Foundation
import Testing

extension Separate {
  @Suite struct LoadTests {
    @Test func `250 open watches do not block other calls`() async throws {
      try await Deployment.run { deployment in
        let etcd = deployment.etcd
        let events = try await etcd.watch("key")
        let started = Locked(0)
        try await etcd.put("key", "first")
        try await withThrowingDiscardingTaskGroup { group in
          for _ in 0..<250 {
            group.addTask {
              for try await event in events {
                if event.entry?.value == "last" { return }
                started.update { $0 += 1 }
              }
            }
          }
          try await eventually { started.value == 250 }
          try await etcd.put("key", "last")
        }
      }
    }

    @Test func `a consumer that stops reading delays nobody else, and misses nothing`() async throws {
      try await Deployment.run { deployment in
        let etcd = deployment.etcd
        var events = try await etcd.watch("key").makeAsyncIterator()
        try await etcd.put("key", "first")
        #expect(try await events.next()?.entry?.version == 1)
        for _ in 0..<40 { try await etcd.put("key", Data(count: 300_000)) }
        let other = try await etcd.watch("other")
        try await etcd.put("other", "value")
        #expect(try await other.take(1).count == 1)
        for version in Int64(2)...41 { #expect(try await events.next()?.entry?.version == version) }
      }
    }

    @Test func `cancelling many reads fails no write on the same connection`() async throws {
      try await Deployment.run { deployment in
        let etcd = deployment.etcd
        try await etcd.put("large", Data(count: 20_000))
        for _ in 0..<5 {
          try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<95 { group.addTask { _ = try? await etcd.get("large") } }
            try await group.next()
            group.cancelAll()
            try await etcd.put("key", "value")
          }
        }
      }
    }
  }
}
