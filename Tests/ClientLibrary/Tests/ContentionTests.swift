import EtcdClient
import Testing

extension Faults {
  @Suite(.serialized) struct ContentionTests {
    @Test func `100 concurrent updates take turns instead of conflicting`() async throws {
      try await Deployment.run { deployment in
        let attempts = Locked(0)
        try await withThrowingDiscardingTaskGroup { group in
          for _ in 0..<100 {
            group.addTask {
              try await deployment.etcd.timeout(.seconds(120)).update("count", default: 0) { count in
                attempts.update { $0 += 1 }
                count += 1
              }
            }
          }
        }
        #expect(try await deployment.etcd.get("count", as: Int.self) == 100)
        #expect(attempts.value < 190)
      }
    }

    @Test func `an update can wait for another one of its key`() async throws {
      try await Deployment.run { deployment in
        var rivals = 3
        try await deployment.etcd.update("count", default: 0) { count in
          if rivals > 0 { try await deployment.etcd.update("count", default: 0) { $0 += 1 } }
          (rivals, count) = (rivals - 1, count + 1)
        }
        #expect(try await deployment.etcd.get("count", as: Int.self) == 4)
        // A write without any time left is not sent.
        await expectError(.unreachable) { try await deployment.etcd.timeout(.zero).put("count", "") }
      }
    }
  }
}
