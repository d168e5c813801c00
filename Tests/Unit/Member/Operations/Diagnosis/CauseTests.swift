import EtcdBase
import Testing

@testable import EtcdDiagnosis

/// One cause gives one finding.
@Suite struct CauseTests {
  private var cluster: ClusterFacts = healthyCluster()

  /// What the doctor also sees of a member that does not serve.
  private mutating func addSideEffects(to index: Int) {
    cluster.members[index].unreachable = [cluster.members[index].clientURLs[0]: "timed out"]
    cluster.members[index].unchecked = ["the data": "timed out"]
    cluster.members[index].isStuck = true
    cluster.members[index].facts?.appliedIndex = 5
  }

  @Test mutating func `a broken link names both followers and the failure tolerance`() {
    for index in 1...2 {
      cluster.members[index].facts?.links = [PeerLink(to: MemberID(1))]
      cluster.members[index].error = "timed out"
    }
    #expect(
      cluster.lines == [
        "warning : there is no working connection between m2 and m3. The failure tolerance is 0: a single failure can stop all writes"
      ])
    #expect(cluster.replacement(of: cluster.members[0]) == .replaceLater("m1", .brokenLinks([["m2", "m3"]])))
  }

  @Test(arguments: MemberStatus.Phase.allCases.filter { $0 != .serving }, [false, true])
  mutating func `a member that does not serve is reported with its phase`(
    phase: MemberStatus.Phase, isInRaft: Bool
  ) {
    var transfer = TransferProgress()
    (transfer.receivedBytes, transfer.totalBytes) = (20_000_000, 80_000_000)
    cluster.members[2].facts?.phase = phase
    cluster.members[2].facts?.transfer = transfer
    addSideEffects(to: 2)
    if !isInRaft {
      cluster.members[2].process = cluster.members[2].facts?.status
      cluster.stop(2, "timed out")
    }
    #expect(cluster.conditions == [.notServing(phase, age: nil, activity: nil, transfer, isLearner: false)])
    #expect(cluster.lines.joined().contains("It has received 20 MB of about 80 MB"))
    #expect(cluster.symptoms().flatMap(\.remedies).allSatisfy { $0 == .awaitPhase })
  }

  @Test
  mutating func `the leader reveals a transfer to a member that reports no phase, unless that member is down`()
  {
    var progress = FollowerProgress(MemberID(3), keepsUp: false)
    (progress.needsStore, progress.age) = (true, .zero)
    cluster.members[0].facts?.followers = [progress]
    addSideEffects(to: 2)
    #expect(cluster.conditions == [.notServing(.receiving, age: nil, activity: nil, nil, isLearner: false)])
    cluster.stop(2)
    #expect(cluster.conditions == [.down(errors: ["connection refused"], isWitness: false)])
  }

  @Test mutating func `a hanging disk explains everything else about its member`() {
    addSideEffects(to: 2)
    cluster.members[2].facts?.impairment = .walHangs
    cluster.members[2].facts?.leader = .none
    cluster.members[2].facts?.disk?.newestSyncMedian = .seconds(5)
    #expect(cluster.conditions == [.impaired(.walHangs)])
  }

  @Test(arguments: [("heartbeat-interval", "300"), ("election-timeout", "3000")])
  mutating func `slow disks share a sentence, and are judged by the configured timeouts`(
    flag: String, value: String
  ) {
    for index in 0..<3 {
      cluster.members[index].facts?.disk?.sync99thPercentile = .milliseconds(index == 1 ? 294 : 245)
    }
    #expect(
      cluster.merged(cluster.symptoms()).map { $0.member + " " + $0.text } == [
        "m1, m2 and m3 have slow disks: the slowest fsyncs take 294 ms. This delays writes"
      ])
    #expect(cluster.findings().map(\.member) == ["m1", "m2", "m3"])
    for index in 0..<3 { cluster.members[index].facts?.settings[flag] = value }
    #expect(cluster.conditions == [])
  }

  @Test mutating func `a member of an unsupported release is told to upgrade, also if it cannot be asked`() {
    cluster.members[2].facts?.protocolLevel = 4
    #expect(cluster.conditions == [.unsupportedRelease])
    cluster.stop(2, LinkObstacle.unsupportedReleaseText)
    #expect(cluster.conditions == [.obstructed(error: LinkObstacle.unsupportedReleaseText)])
    #expect(cluster.symptoms().flatMap(\.remedies) == [.upgradeUnsupported])
  }

  @Test mutating func `a finding that a member reports is shown unchanged`() throws {
    let json = try JSONValue(
      parsing:
        #"{"severity":"problem","subject":"history","member":"m3","text":"is refused","remedy":[{"text":"a","command":"b"}]}"#
    )
    let finding = try #require(Finding(json: json))
    cluster.members[0].facts?.conflicts = [finding]
    cluster.stop(2)
    #expect(cluster.findings().map { $0.json.serialized() } == [json.serialized()])
  }
}
