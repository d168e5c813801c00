import EtcdBase

@testable import EtcdDiagnosis

/// A healthy cluster of three, m1 the leader, to be spoiled by tests.
func healthyCluster(members count: Int = 3) -> ClusterFacts {
  var cluster = ClusterFacts()
  cluster.etcdctl.endpoints = ["http://10.0.0.1:2379"]
  cluster.members = (1...count).map { number in
    var member = ClusterFacts.Member()
    member.name = "m\(number)"
    member.id = MemberID(UInt64(number))
    member.peerURLs = ["http://10.0.0.\(number):2380"]
    member.clientURLs = ["http://10.0.0.\(number):2379"]
    member.roundTrip = .milliseconds(1)
    member.clockOffset = .zero
    member.facts = healthyMember(number)
    member.facts?.links = (1...count).filter { $0 != number }.map { PeerLink(to: MemberID(UInt64($0))) }
    return member
  }
  return cluster
}

private func healthyMember(_ number: Int) -> MemberFacts {
  var facts = MemberFacts()
  facts.name = "m\(number)"
  facts.id = MemberID(UInt64(number))
  facts.version = "3.4.45"
  facts.clusterVersion = "3.4.0"
  facts.leader = MemberID(1)
  facts.term = 2
  facts.committedIndex = 10_000
  facts.appliedIndex = 10_000
  facts.revision = 9_000
  facts.leaderChanges = 1
  facts.store = StoreFacts()
  facts.store?.sizeBytes = 1_000_000
  facts.store?.inUseBytes = 900_000
  facts.store?.quotaBytes = 2_000_000_000
  facts.disk = DiskFacts()
  facts.disk?.directory = "/var/lib/etcd"
  facts.disk?.freeBytes = 100_000_000_000
  facts.disk?.totalBytes = 200_000_000_000
  facts.disk?.syncMedian = .milliseconds(1)
  facts.disk?.sync99thPercentile = .milliseconds(8)
  facts.clock = .seconds(1_800_000_000)
  facts.deployment = .systemd(unit: "etcd")
  facts.uptime = .seconds(86_400)
  facts.settings = ["heartbeat-interval": "100", "pre-vote": "true"]
  return facts
}

extension ClusterFacts {
  func findings() -> [Finding] { symptoms().map(renderer.finding) }
  var conditions: [Condition] { symptoms().map(\.condition) }
  /// Subject, member and text of all findings, for comparisons.
  var lines: [String] { findings().map { "\($0.severity) \($0.member): \($0.text)" } }
  /// All commands of the remedies.
  var commands: [String] { findings().flatMap(\.remedy).map(\.command).filter { !$0.isEmpty } }

  mutating func stop(_ index: Int, _ error: String = "connection refused") {
    members[index].facts = nil
    members[index].error = error
    members[index].clockOffset = nil
  }
}
