import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct DeploymentTests {
  private func detect(
    _ group: String, _ variables: [String: String] = [:], parent: Int32 = 1, file: String = ""
  ) -> Deployment {
    Deployment(
      processID: 70, parentID: parent, controlGroups: "0::\(group)\n", environment: { variables[$0] },
      fileExists: { $0 == file })
  }

  /// m3 is down, and the clock of m2 is wrong.
  private func cluster(_ deployment: Deployment) -> ClusterFacts {
    var cluster = healthyCluster(members: 5)
    for index in 0..<5 { cluster.members[index].facts?.deployment = Deployment(json: deployment.json) }
    cluster.stop(2)
    cluster.members[1].clockOffset = .seconds(60)
    return cluster
  }

  @Test func `only the main process of a system service counts as systemd`() {
    #expect(detect("/system.slice/kv.service", ["SYSTEMD_EXEC_PID": "70"]) == .systemd(unit: "kv"))
    #expect(detect("/system.slice/kv.service", ["INVOCATION_ID": "a"]) == .systemd(unit: "kv"))
    #expect(detect("/system.slice/cron.service", ["SYSTEMD_EXEC_PID": "9", "INVOCATION_ID": "a"]) == .process)
    #expect(detect("/system.slice/cron.service", ["INVOCATION_ID": "a"], parent: 9) == .process)
    #expect(detect("/user.slice/user@1000.service/kv.service", ["SYSTEMD_EXEC_PID": "70"]) == .process)
    #expect(detect("/", file: "/.dockerenv") == .container)
    #expect(detect("/", ["KUBERNETES_SERVICE_HOST": "10.0.0.1"], file: "/.dockerenv") == .kubernetes)
  }

  @Test(arguments: [Deployment.container, .kubernetes, .process, .unknown])
  func `outside systemd all commands are those of etcdctl`(deployment: Deployment) {
    #expect(cluster(deployment).commands.map { $0.prefix(8) } == ["etcdctl "])
    #expect(!cluster(deployment).findings().contains { $0.line.contains("journal") })
  }

  @Test func `the unit of a member that is down is inferred, unless each member has its own`() {
    #expect(cluster(.systemd(unit: "kv")).commands.first == "systemctl start kv")
    #expect(!cluster(.systemd(unit: "etcd@a")).commands.contains { $0.hasPrefix("systemctl") })
  }

  @Test func `with --join a member rejoins instead of being replaced`() {
    var cluster = cluster(.kubernetes)
    for index in 0..<5 { cluster.members[index].facts?.usesJoin = true }
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 cluster rejoin m3 --confirm"])
    #expect(cluster.findings()[0].line.contains("while its process is running"))
  }

  @Test func `no remedy touches the learner that is replacing a member`() {
    var cluster = healthyCluster(members: 4)
    for index in 0..<4 { cluster.members[index].facts?.usesJoin = true }
    (cluster.members[3].name, cluster.members[3].isLearner) = ("m3", true)
    cluster.stop(2, "another member answers there")
    #expect(cluster.findings().map(\.remedy) == [[]])
  }
}
