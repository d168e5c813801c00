import EtcdClient
import Foundation
import Testing

@testable import EtcdTesting

extension Separate {
  @Suite(
    .enabled(if: Deployment.route == "members" && FileManager.default.fileExists(atPath: "/proc/self/task")))
  struct PauseTests {
    @Test func `all threads have stopped when a pause returns`() async throws {
      try await withEtcdCluster(executable: Deployment.server) { cluster in
        let member = cluster.members[0]
        let threads = "/proc/\(try #require(member.pid))/task"
        for _ in 0..<100 {
          member.pause()
          for thread in try FileManager.default.contentsOfDirectory(atPath: threads) {
            // A thread that was already exiting does not stop, but it has no program any more.
            let status = try? String(contentsOfFile: "\(threads)/\(thread)/status", encoding: .utf8)
            if let status, status.contains("VmSize") { try #require(status.contains("T (stopped)")) }
          }
          member.resume()
        }
      }
    }
  }

  @Suite(.enabled(if: Deployment.route == "members" && Deployment.tls == nil)) struct TestClusterTests {
    @Test func `members inherit the environment unchanged`() async {
      // Setting variables is safe only in a process without other tests.
      await #expect(processExitsWith: .success) {
        let wrapper = NSTemporaryDirectory() + "/" + UUID().uuidString
        defer { unlink(wrapper) }
        try "#!/bin/sh\nenv >&2\nexec \(Deployment.server) \"$@\"\n".write(
          toFile: wrapper, atomically: true, encoding: .utf8)
        chmod(wrapper, 0o700)
        let variables = (1...100).map { (name: "CHECK_\($0)", value: String(repeating: "x", count: $0)) }
        for (name, value) in variables { setenv(name, value, 1) }
        let lines = try await withEtcdCluster(executable: wrapper) {
          Set($0.members[0].log.split(separator: "\n"))
        }
        #expect(variables.filter { !lines.contains("\($0.name)=\($0.value)") }.isEmpty)
      }
    }

    @Test func `a member keeps its data across a stop and a kill`() async throws {
      try await withEtcdCluster(executable: Deployment.server) { cluster in
        let (etcd, member) = (cluster.client, cluster.members[0])
        try await etcd.put("key", "value")
        await member.stop()
        #expect(!member.isRunning)
        try await member.start()
        await member.kill()
        await #expect(throws: EtcdClusterError.self) { try await cluster.waitUntilReady() }
        async let twice: Void = member.start()
        try await member.start()
        try await twice
        #expect(try await etcd.get("key")?.value == "value")
      }
    }

    @Test func `a test that throws leaves no process and no directory`() async throws {
      var left: EtcdCluster?
      await #expect(throws: NeverHappened.self) {
        let start = ContinuousClock.now
        try await withEtcdCluster(members: 3, executable: Deployment.server) { cluster in
          print("three members served after \((.now - start) / .milliseconds(1)) ms")
          left = cluster
          cluster.members[0].pause()
          throw NeverHappened()
        }
      }
      let cluster = try #require(left)
      #expect(
        !cluster.members.contains(where: \.isRunning)
          && !FileManager.default.fileExists(atPath: cluster.directory))
    }

    @Test func `a test process that is killed leaves no process and no directory`() async throws {
      let result = try await #require(processExitsWith: .signal(SIGKILL), observing: [\.standardErrorContent]) {
        try await withEtcdCluster(executable: Deployment.server) { cluster in
          FileHandle.standardError.write(Data("\(cluster.directory) \(cluster.endpoints[0])".utf8))
          kill(getpid(), SIGKILL)
        }
      }
      let words = String(decoding: result.standardErrorContent, as: UTF8.self).split(separator: " ").map(
        String.init)
      try #require(words.count == 2)
      try await eventually { !FileManager.default.fileExists(atPath: words[0]) }
      await expectError(.unreachable) {
        try await Etcd(endpoints: [words[1]], options: .init(timeout: .milliseconds(200))).get("key")
      }
    }

    @Test func `a failed start says why`() async throws {
      let missing = await #expect(throws: EtcdClusterError.self) {
        try await withEtcdCluster(executable: "no-such-etcd") { _ in }
      }
      #expect(missing?.description.contains("no-such-etcd") == true)
      let refused = await #expect(throws: EtcdClusterError.self) {
        try await withEtcdCluster(executable: Deployment.server, arguments: ["--heartbeat-interval", "5000"]) {
          _ in
        }
      }
      #expect(refused?.description.contains("heartbeat-interval") == true, "\(refused as Any)")
    }
  }
}
