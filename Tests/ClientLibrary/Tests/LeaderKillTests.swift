import EtcdTesting
import Foundation
import Testing

@testable import EtcdClient

/// Kills the leader every ten seconds under a mixed load. It counts file descriptors, so it needs a process of its own.
@Suite(.enabled(if: Deployment.variables["TEST_KILL_SECONDS"] != nil)) struct LeaderKillTests {
  let isOver = Locked(false)
  let counts = Locked<[String: Int]>([:])
  let acknowledged = Locked<Set<String>>([])

  func count(_ name: String) { counts.update { $0[name, default: 0] += 1 } }
  var descriptors: Int { get throws { try FileManager.default.contentsOfDirectory(atPath: "/dev/fd").count } }

  @Test func `nothing is lost, repeated, held twice or leaked while leaders are killed`() async throws {
    let seconds = try #require(Int(Deployment.variables["TEST_KILL_SECONDS"]!))
    try await Deployment.run(members: 3) { deployment in
      _ = try await deployment.cluster.leader(using: deployment.admin)
      await deployment.etcd.close()
      let before = try descriptors
      weak var caller: Caller?
      do {
        let etcd = try deployment.connect(as: Deployment.root)
        caller = etcd.caller
        try await load(etcd, deployment, kills: seconds / 10)
        #expect(try descriptors <= before + 12)
        await etcd.close()
      }
      await deployment.admin.close()
      await deployment.cluster.client.close()
      // Every task of the library holds the client.
      try await eventually { try caller == nil && descriptors <= before }
      print(counts.value.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", "))
    }
  }

  func load(_ etcd: Etcd, _ deployment: Deployment, kills: Int) async throws {
    let start = try await etcd.put("count", json: 0).revision
    let seen = Locked(start)
    let watcher = Task {
      // Each revision has events, because the watch covers all keys.
      var keys: Set<Etcd.Bytes> = []
      for try await event in try await etcd.watch(range: .all, from: start + 1) {
        try #require(event.revision == seen.value + 1 && keys.insert(event.key).inserted)
        count("events")
        guard event.isLastOfRevision else { continue }
        keys = []
        seen.update { $0 = event.revision }
      }
    }
    defer { watcher.cancel() }
    let marker = deployment.cluster.directory + "/holder"
    try await withThrowingDiscardingTaskGroup { group in
      for number in 0..<3 {
        group.addTask { try await write(etcd, as: number) }
        group.addTask { try await increment(etcd) }
      }
      for _ in 0..<2 { group.addTask { try await lock(etcd, marker: marker) } }
      group.addTask { try await lockWithEtcdctl(deployment, marker: marker) }
      defer { isOver.update { $0 = true } }
      let began = ContinuousClock.now
      for kill in 1...kills {
        try await Task.sleep(until: began + .seconds(10 * kill - 5))
        let leader = try await deployment.cluster.leader(using: deployment.admin)
        await leader.kill()
        count("kills")
        try await Task.sleep(until: began + .seconds(10 * kill))
        try await leader.start()
      }
    }
    try await deployment.cluster.waitUntilReady()
    let entries = try await etcd.list(prefix: "write/").all
    #expect(
      entries.allSatisfy { $0.version == 1 } && acknowledged.value.isSubset(of: entries.map(\.key.string)))
    let (counter, done) = (try #require(try await etcd.get("count")), counts.value["increments", default: 0])
    #expect(
      (done...done + counts.value["unknown increments", default: 0]).contains(try counter.decode(as: Int.self)))
    #expect(try counter.decode(as: Int64.self) == counter.version - 1)
    let end = try await etcd.read(.key("count")).revision
    try await eventually { seen.value >= end }
    for name in ["writes", "increments", "locks", "etcdctl locks"] {
      #expect(counts.value[name, default: 0] >= kills, "\(name)")
    }
    watcher.cancel()
    await #expect(throws: CancellationError.self) { try await watcher.value }
  }

  func write(_ etcd: Etcd, as writer: Int) async throws {
    for number in 0..<Int.max {
      if isOver.value { return }
      do {
        try await etcd.put("write/\(writer)/\(number)", "")
        acknowledged.update { _ = $0.insert("write/\(writer)/\(number)") }
        count("writes")
      } catch EtcdError.Code.outcomeUnknown { count("unknown writes") }
      try await Task.sleep(for: .milliseconds(10))
    }
  }

  func increment(_ etcd: Etcd) async throws {
    while !isOver.value {
      do {
        try await etcd.update("count", default: 0) { $0 += 1 }
        count("increments")
      } catch EtcdError.Code.outcomeUnknown { count("unknown increments") }
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  /// Creating the directory fails while another holder has it.
  func lock(_ etcd: Etcd, marker: String) async throws {
    try await etcd.withSession(ttl: .seconds(30)) { session in
      while !isOver.value {
        try await session.withLock("lock") { _ in
          try #require(mkdir(marker, 0o700) == 0, "two holders overlap")
          defer { rmdir(marker) }
          try await Task.sleep(for: .milliseconds(30))
          count("locks")
        }
      }
    }
  }

  func lockWithEtcdctl(_ deployment: Deployment, marker: String) async throws {
    let work = "if mkdir \(marker); then sleep 0.03; rmdir \(marker); echo held; else echo overlap; fi"
    while !isOver.value {
      try await shell("\(deployment.etcdctl) lock --ttl 5 lock -- sh -c '\(work)'") { line in
        #expect(line != "overlap")
        if line == "held" { count("etcdctl locks") }
      }
    }
  }
}
