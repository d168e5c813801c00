import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct FindingsTests {
  @Test func `a healthy cluster has no findings, and says so in one line`() {
    let cluster = healthyCluster()
    #expect(cluster.lines == [])
    #expect(cluster.summary == "3 members, leader m1, revision 9000, failure tolerance 1")
  }

  @Test func `a member that is down is named, and so is what one more failure would do`() {
    var cluster = healthyCluster()
    cluster.stop(2)
    #expect(
      cluster.lines == [
        "problem m3: does not reply: connection refused. The failure tolerance is 0: one more failure stops all writes"
      ])
    #expect(
      cluster.commands == [
        "systemctl start etcd",
        "etcdctl --endpoints=http://10.0.0.1:2379,http://10.0.0.2:2379 member replace m3",
      ])
  }

  @Test func `of five members one may be down without danger`() {
    var cluster = healthyCluster(members: 5)
    cluster.stop(4)
    #expect(cluster.lines == ["problem m5: does not reply: connection refused. The failure tolerance is 1"])
  }

  @Test func `beside Go etcd, no replacement is advised while another voter is down`() {
    var cluster = healthyCluster(members: 5)
    cluster.stop(3)
    cluster.stop(4)
    #expect(cluster.commands.contains { $0.contains("member replace") })
    cluster.members[1].facts?.clock = nil
    #expect(!cluster.commands.contains { $0.contains("member replace") })
    #expect(cluster.findings().flatMap(\.remedy).contains { $0.text.contains("first bring back or remove m4") })
  }

  @Test func `a lost quorum comes first, and is not also reported as a missing leader`() {
    var cluster = healthyCluster()
    cluster.stop(0)
    cluster.stop(1)
    cluster.members[2].facts?.leader = .none
    #expect(
      cluster.lines.first
        == "problem : no quorum: 1 of 3 members reply, 2 are needed. The cluster accepts no writes")
    #expect(cluster.findings().map(\.subject) == [.quorum, .reachability, .reachability])
  }

  @Test func `a member that was added and never started can be removed again`() {
    var cluster = healthyCluster(members: 4)
    cluster.stop(3)
    cluster.members[3].name = ""
    #expect(cluster.findings().last?.member == "4")
    #expect(cluster.commands.last?.hasSuffix("member remove 4") == true)
    // A learner has no vote.
    cluster.members[3].isLearner = true
    #expect(cluster.lines == ["warning 4: was added with http://10.0.0.4:2380 but has never started"])
  }

  @Test func `a member without a leader, though the others have one, is cut off`() {
    var cluster = healthyCluster()
    cluster.members[1].facts?.leader = .none
    #expect(cluster.findings().map(\.subject) == [.leader])
    #expect(cluster.findings()[0].member == "m2")
  }

  @Test func `frequent elections are blamed on a slow disk if there is one`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.leaderChanges = 40
    #expect(cluster.findings()[0].remedy[0].text.contains("network"))
    cluster.members[2].facts?.disk?.sync99thPercentile = .milliseconds(700)
    #expect(cluster.findings()[0].remedy[0].text.contains("give m3 a faster disk"))
    #expect(cluster.lines[1].contains("the slowest fsyncs take 700 ms"))
  }

  @Test func `an alarm is reported once, not once for every member that knows it`() {
    var cluster = healthyCluster()
    for index in cluster.members.indices {
      cluster.members[index].facts?.alarms = [AlarmFacts("NOSPACE", of: MemberID(2))]
    }
    #expect(
      cluster.lines == ["problem m2: has raised the alarm NOSPACE: writes are refused in the whole cluster"])
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 space recover"])
  }

  @Test func `the member whose data differs from the majority's is to be replaced`() {
    var cluster = healthyCluster()
    for index in cluster.members.indices {
      cluster.members[index].hash = ClusterFacts.KeyHash()
      cluster.members[index].hash?.revision = 9_000
      cluster.members[index].hash?.hash = index == 1 ? 5 : 7
    }
    #expect(cluster.findings().map(\.member) == ["m2"])
    #expect(cluster.commands.first?.hasSuffix("member replace --force m2") == true)
    // Another compaction makes another hash of the same data.
    cluster.members[1].hash?.compactRevision = 100
    #expect(cluster.lines == [])
    cluster = healthyCluster(members: 2)
    for index in cluster.members.indices {
      cluster.members[index].hash = ClusterFacts.KeyHash()
      cluster.members[index].hash?.hash = Int64(index)
    }
    #expect(
      cluster.lines == [
        "problem : the members hold different data at revision 0. The hashes are 0 (m1), 1 (m2)"
      ])
  }

  @Test func `a store near its quota, and one that is mostly empty, each get the command that helps`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.store?.sizeBytes = 1_700_000_000
    #expect(cluster.lines[0].hasPrefix("warning m1: uses 85% of the quota of 2.0 GB"))
    cluster.members[0].facts?.store?.sizeBytes = 500_000_000
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 defrag"])
  }

  @Test func `a disk that is nearly full is a warning, one that stops writes a problem`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.disk?.freeBytes = 200_000_000
    #expect(
      cluster.lines[0].hasPrefix(
        "warning m1: is low on disk space: 200 MB are free on the disk of /var/lib/etcd"))
    cluster.members[0].facts?.disk?.freeBytes = 1_000_000
    #expect(
      cluster.lines[0].hasPrefix(
        "problem m1: is low on disk space: 1.0 MB are free on the disk of /var/lib/etcd. It refuses"))
  }

  @Test func `the clock that differs from the others' is named; of two nobody knows which`() {
    var cluster = healthyCluster()
    // All are ahead of the asking program, whose own clock is wrong.
    for index in cluster.members.indices { cluster.members[index].clockOffset = .seconds(100) }
    #expect(cluster.lines == [])
    cluster.members[2].clockOffset = .seconds(40)
    #expect(cluster.lines[0].hasPrefix("warning m3: has a clock that is 60 s behind the other members"))
    cluster.members.remove(at: 1)
    #expect(cluster.lines == ["warning : the clock of m1 is 60 s ahead of the clock of m3"])
    // A slow reply says little about the clock.
    cluster.members[1].roundTrip = .seconds(60)
    #expect(cluster.lines == [])
  }

  @Test func `settings that differ name the value that most members have`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.settings["heartbeat-interval"] = "500"
    #expect(cluster.lines == ["warning : --heartbeat-interval differs: 100 (m2 and m3), 500 (m1)"])
    #expect(cluster.findings()[0].remedy[0].text == "restart m1 with --heartbeat-interval=100")
  }

  @Test func `a flag that most members lack is not removed from the others`() {
    var cluster = healthyCluster()
    for (index, value) in ["", "edge", ""].enumerated() {
      cluster.members[index].facts?.settings["identity-proxies"] = value
    }
    #expect(cluster.findings()[0].remedy[0].text == "restart m1 and m3 with --identity-proxies=edge")
  }

  @Test func `different patch versions are a note, different minor versions a warning`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.version = "3.4.46"
    #expect(cluster.lines == ["note : the members have different versions: 3.4.45 (m2 and m3), 3.4.46 (m1)"])
    cluster.members[0].facts?.version = "3.5.1"
    #expect(cluster.findings()[0].severity == .warning)
  }

  @Test func `a member of Go etcd is a warning if it applies transactions unlike the cluster`() {
    var cluster = healthyCluster()
    for index in cluster.members.indices { cluster.members[index].facts?.version = "3.7.1" }
    #expect(cluster.lines == [])
    cluster.members[2].facts?.clock = nil
    cluster.members[2].facts?.clusterVersion = ""
    #expect(cluster.conditions == [.go37BelowItsVersion(["m3"], clusterVersion: "3.4")])
    #expect(cluster.findings().map(\.severity) == [.warning])
    var unread = cluster
    unread.members[2].unchecked["the disk"] = "timeout"
    #expect(unread.go37BelowItsVersion() == nil)
    cluster.members[0].facts?.clusterVersion = "3.7.0"
    #expect(cluster.lines == [])
  }

  @Test func `a learner is to be promoted once it is level`() {
    var cluster = healthyCluster(members: 4)
    cluster.members[3].isLearner = true
    cluster.members[3].facts?.isLearner = true
    cluster.members[3].facts?.appliedIndex = 10
    #expect(cluster.conditions == [.laggingLearner(entries: 9_990)])
    cluster.members[3].facts?.appliedIndex = 9_999
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 member promote 4"])
    #expect(cluster.summary == "3 members and 1 learner, leader m1, revision 9000, failure tolerance 1")
  }

  @Test func `a voter that is far behind is named`() {
    var cluster = healthyCluster()
    cluster.members[1].facts?.appliedIndex = 100
    #expect(cluster.conditions == [.lagging(entries: 9_900)])
  }

  @Test func `our members count only the space in use against the quota`() {
    var cluster: ClusterFacts = healthyCluster()
    cluster.members[0].facts?.protocolLevel = 5
    cluster.members[0].facts?.store?.sizeBytes = 2_500_000_000
    #expect(cluster.findings().map(\.subject) == [.fragmentation])
    cluster.members[0].facts?.store?.inUseBytes = 1_700_000_000
    #expect(cluster.findings().map(\.subject) == [.quota])
  }

  @Test func `a large store needs a compaction only if it is overdue and mostly history`() {
    var cluster = healthyCluster()
    cluster.members[0].facts?.store?.inUseBytes = 600_000_000
    cluster.members[0].facts?.store?.keyCount = 100
    #expect(cluster.lines == [])
    cluster.members[0].facts?.store?.isCompactionOverdue = true
    #expect(cluster.findings().map(\.subject) == [.quota])
    cluster.members[0].facts?.store?.keyCount = 8_000
    #expect(cluster.lines == [])
  }

  @Test func `members that tell little, as those of Go etcd, cause no findings by that`() {
    var cluster = healthyCluster()
    for index in cluster.members.indices {
      cluster.members[index].facts = MemberFacts()
      cluster.members[index].facts?.version = "3.4.23"
    }
    #expect(cluster.lines == [])
  }
}
