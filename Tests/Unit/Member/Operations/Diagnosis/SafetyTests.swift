import EtcdBase
import Testing

@testable import EtcdDiagnosis

/// A small cluster in which every fact is known, judged by trying every election after every sequence of failures.
private struct Model {
  var count: Int
  var hasWitness = false
  var hasLearner = false
  /// Sets of members and of links, as bit masks. Member 0 may be the witness, and the last one may be a learner.
  var unfit = 0
  var behind = 0
  var broken = 0

  var linkCount: Int { count * (count - 1) / 2 }
  var voters: [Int] { Array(0..<count - (hasLearner ? 1 : 0)) }
  var changes: [[ClusterView.Change]] {
    [[]] + voters.flatMap { [[.stop(id($0))], [.remove(id($0))]] }
      + (hasLearner ? [[.promote(id(count - 1))], [.remove(id(0)), .promote(id(count - 1))]] : [])
  }

  func id(_ member: Int) -> MemberID { MemberID(UInt64(member + 1)) }
  func bit(_ a: Int, _ b: Int) -> Int { 1 << (max(a, b) * (max(a, b) - 1) / 2 + min(a, b)) }
  func reaches(_ a: Int, _ b: Int) -> Bool { a == b || broken & bit(a, b) == 0 }

  var view: ClusterView {
    ClusterView(
      members: (0..<count).map { own in
        var member = ClusterView.Member(
          id(own), name: "m\(own)", unfit >> own & 1 == 0 ? .fit : .unfit(.unreachable))
        (member.isWitness, member.isLearner) = (hasWitness && own == 0, !voters.contains(own))
        member.isBehindWitness = hasWitness && behind >> own & 1 == 1
        member.links = (0..<count).filter { $0 != own && reaches(own, $0) }.map { PeerLink(to: id($0)) }
        return member
      })
  }

  /// -1 if the cluster does not work at all.
  func tolerance(after changes: [ClusterView.Change]) -> Int {
    let after = (0..<count).filter {
      !changes.contains(.remove(id($0))) && (voters.contains($0) || changes.contains(.promote(id($0))))
    }
    if after != voters, 2 * voters.count(where: { unfit >> $0 & 1 == 0 }) <= voters.count { return -1 }
    return tolerance(after.filter { unfit >> $0 & 1 == 0 && !changes.contains(.stop(id($0))) }, of: after.count)
  }

  private func tolerance(_ alive: [Int], of total: Int) -> Int {
    guard elects(alive, of: total) else { return -1 }
    return 1 + alive.map { victim in tolerance(alive.filter { $0 != victim }, of: total) }.min()!
  }

  private func elects(_ group: [Int], of total: Int) -> Bool {
    guard 2 * group.count > total else { return false }
    let hasWinner = group.contains { candidate in
      let votes = group.count { !(hasWitness && $0 == 0 && behind >> candidate & 1 == 1) }
      return !(hasWitness && candidate == 0) && 2 * votes > total
    }
    return hasWinner && group.allSatisfy { a in group.allSatisfy { reaches(a, $0) } }
      || group.contains { absent in elects(group.filter { $0 != absent }, of: total) }
  }

  func check() throws {
    let view = view
    for change in changes {
      let (found, expected) = (view.safety(after: change), tolerance(after: change))
      if case .unknown = found.verdict { Issue.record("unknown: \(self) \(change)") }
      guard (found.verdict == .safe) != (expected >= 0) || found.failureTolerance != max(0, expected) else {
        continue
      }
      try #require(Bool(false), "\(self) \(change): \(found), but the tolerance is \(expected)")
    }
  }

  static func random(_ dice: inout SeededRandom, count: Int) -> Model {
    func sparse() -> Int { Int(truncatingIfNeeded: dice.next() & dice.next() & dice.next()) }
    return Model(
      count: count, hasWitness: dice.below(2) == 0, hasLearner: dice.below(3) == 0, unfit: sparse(),
      behind: dice.below(128),
      broken: sparse())
  }
}

@Suite struct SafetyTests {
  @Test(arguments: 1...4) func `every small cluster is judged as by brute force`(count: Int) throws {
    let witnesses: [Int?] = [nil] + stride(from: 0, to: 1 << count, by: 2).map { $0 }
    for behind in witnesses {
      for unfit in 0..<1 << count {
        for broken in 0..<1 << Model(count: count).linkCount {
          try Model(count: count, hasWitness: behind != nil, unfit: unfit, behind: behind ?? 0, broken: broken)
            .check()
        }
      }
    }
  }

  @Test(arguments: 2...7) func `random clusters, also with a learner, are judged as by brute force`(count: Int)
    throws
  {
    var dice = SeededRandom(seed: UInt64(count))
    for _ in 0..<(count < 7 ? 150 : 20) { try Model.random(&dice, count: count).check() }
  }

  @Test func `the result is unknown exactly if the unknown facts matter`() {
    var dice = SeededRandom(seed: 1)
    for _ in 0..<200 {
      var worst = Model.random(&dice, count: 3 + dice.below(3))
      var (best, view, silent) = (worst, worst.view, dice.below(worst.count))
      (view.members[silent].standing, view.members[1].links, view.members[2].links) = (.unknown, nil, nil)
      (worst.unfit, worst.broken) = (worst.unfit | 1 << silent, worst.broken | worst.bit(1, 2))
      (best.unfit, best.broken) = (best.unfit & ~(1 << silent), best.broken & ~best.bit(1, 2))
      for change in worst.changes {
        let works = [worst, best].map { $0.tolerance(after: change) >= 0 }
        switch view.safety(after: change).verdict {
        case .safe: #expect(works == [true, true])
        case .unknown: #expect(works == [false, true])
        case .unsafe: #expect(works == [false, false])
        }
      }
    }
  }

  @Test func `a link counts only if messages pass in both directions`() {
    var cluster = healthyCluster()
    func verdict() -> Safety.Verdict { cluster.view.safety(after: [.stop(MemberID(1))]).verdict }
    #expect(verdict() == .safe && cluster.failureTolerance == 1)
    cluster.members[1].facts?.links?.removeLast()
    #expect(verdict() == .unsafe(.brokenLinks([["m2", "m3"]])) && cluster.failureTolerance == 0)
    cluster.members[2].facts?.links?[1].isOneSided = true
    #expect(verdict() == .safe)
    cluster.members[2].facts?.links?[1].age = .seconds(20)
    #expect(
      verdict() == .unknown(.unchecked(members: [], links: [["m2", "m3"]])) && cluster.failureTolerance == nil)
  }

  @Test(arguments: MemberStatus.Phase.allCases) func `only a serving member is fit`(phase: MemberStatus.Phase) {
    var cluster = healthyCluster()
    cluster.members[2].facts?.phase = phase
    #expect(cluster.failureTolerance == (phase == .serving ? 1 : 0))
  }

  @Test func `an old status counts as unknown`() {
    var report = MemberReport(MemberID(1), name: "m1", isLearner: false, isWitness: false)
    report.status = healthyCluster().members[0].facts?.status
    #expect(ClusterView([report]).safety().verdict == .safe)
    report.age = .seconds(60)
    #expect(ClusterView([report]).safety().verdict == .unknown(.unchecked(members: ["m1"], links: [])))
  }

  @Test func `a damaged member helps to commit its own removal`() {
    var cluster = healthyCluster(members: 2)
    cluster.members[1].facts?.isStoreDamaged = true
    #expect(cluster.view.safety(after: [.remove(MemberID(2))]).verdict == .safe)
    cluster.stop(1)
    #expect(
      cluster.view.safety(after: [.remove(MemberID(2))]).hazard?.text.hasPrefix("the quorum is lost") == true)
  }

  @Test func `a very large cluster is judged without trying every subset`() {
    var cluster = healthyCluster(members: 70)
    cluster.members[1].facts?.links?.removeLast()
    #expect(cluster.view.safety(after: [.stop(MemberID(1))]).verdict == .safe)
  }
}
