import EtcdClient

/// Starts 100 updates of one key at once, with the default timeout. Prints how many succeeded, the final count, and the seconds.
func measureContendedUpdates(clientCount: Int, endpoint: String) async throws {
  let clients = try (0..<clientCount).map { _ in try Etcd(endpoints: [endpoint]) }
  for client in clients { try await client.delete("count") }
  let start = ContinuousClock.now
  let successes = await withTaskGroup { group in
    for number in 0..<100 {
      group.addTask {
        (try? await clients[number % clientCount].update("count", default: 0) { $0 += 1 }) != nil
      }
    }
    return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
  }
  let seconds = (.now - start) / .seconds(1)
  print(successes, try await clients[0].get("count", as: Int.self) ?? 0, seconds)
}
