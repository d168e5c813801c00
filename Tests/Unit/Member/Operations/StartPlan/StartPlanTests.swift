import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdJoin
import EtcdRecovery
import Testing

@testable import EtcdStartPlan

// The scenario `start_plans` has the table of cases, on real directories. These tests check what must hold for all of them.

private let handovers: [Handover] = {
  var recovery = OrderedRecovery()
  recovery.bump = 100
  recovery.receipt = "receipt"
  var pledge = Takeover()
  pledge.ticket = 5
  var restore = OrderedTakeover()
  restore.takeover = pledge
  var recovering = restore
  recovering.recovery = recovery
  return [
    .recheck, .standby, .removed, .cloned("twin"), .failed("a \"reason\"\n"), .pledged(pledge),
    .rejoin(leavesCluster: false), .rejoin(leavesCluster: true), .takeover(restore), .takeover(recovering),
    .admitted(PeerRoutes()), .restored, .recover(recovery), .damaged("reason"), .crashed("11"),
  ]
}()

/// Random flags, directories and handovers. Only facts that the same files determine depend on each other.
private struct Generator {
  private var random = SeededRandom(seed: 1)
  private let defaults = Settings.defaults

  private mutating func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }
  private mutating func pick<Value>(_ values: [Value]) -> Value {
    values[Int.random(in: values.indices, using: &random)]
  }

  mutating func next() -> StartFacts {
    var settings = defaults
    settings.proxy = oneIn(8) ? pick(["on", "readonly"]) : "off"
    settings.isWitness = oneIn(10)
    settings.forceNewCluster = oneIn(3)
    if oneIn(2) { settings.join.text = "etcd.example.com" }
    var facts = StartFacts(settings, DataDirectory("/data"), after: oneIn(3) ? nil : pick(handovers))
    facts.use = oneIn(4) ? pick([.nothing, .proxy, .witness]) : .member
    facts.useProblem = oneIn(40) ? "unreadable" : nil
    facts.wasReadOnlyProxy = oneIn(2)
    facts.wasWritableProxy = oneIn(2)
    facts.hasWAL = !oneIn(3)
    facts.mismatch = facts.hasWAL && oneIn(10) ? "mismatch" : nil
    facts.remains = !facts.hasWAL && oneIn(3) ? "a store" : nil
    facts.damage = oneIn(5) ? Damage("noted", isLogLost: oneIn(2)) : nil
    facts.hasData = facts.hasWAL || facts.remains != nil || facts.damage != nil
    facts.hasRepairSource = oneIn(2)
    facts.hasForceMarker = oneIn(2)
    facts.hasUnfinishedForce = oneIn(8)
    facts.hasCommittedRestore = oneIn(8)
    facts.isRecordOfRestore = facts.hasData && oneIn(10)
    facts.needsRestoreCheck = facts.isRecordOfRestore || facts.hasData && oneIn(10)
    if oneIn(20) {
      facts.recordProblem = "unreadable"
      return facts
    }
    facts.isRecordOfData = !oneIn(3)
    facts.record.knownCluster = oneIn(2) ? "cluster" : nil
    facts.record.pledges = facts.isRecordOfData && oneIn(4) ? [Takeover()] : []
    return facts
  }
}

@Suite struct StartPlanTests {
  /// Returns the keywords of the plans that occurred.
  @discardableResult private func forAll(_ holds: (StartFacts, StartPlan) -> Bool) throws -> Set<Substring> {
    var generator = Generator()
    var seen: Set<Substring> = []
    for _ in 0..<20_000 {
      let facts = generator.next()
      let plan = facts.plan
      try #require(holds(facts, plan), "\(plan) for \(facts)")
      seen.insert(plan.description.prefix { $0 != ":" })
    }
    return seen
  }

  @Test func `no plan discards or overwrites data without an order or another copy`() throws {
    let seen = try forAll { facts, plan in
      let hasNewFlag = facts.settings.forceNewCluster && !facts.hasForceMarker
      let isFound = facts.damage != nil || facts.handover?.encoded.word == "damaged"
      return switch plan {
      case .force(.flag): hasNewFlag && facts.hasWAL
      case .force(.unfinished): facts.hasUnfinishedForce && facts.hasWAL
      case .force(.recovery(let order)): facts.handover == .recover(order) && facts.hasWAL
      case .repair(let damage): isFound && facts.hasRepairSource && (facts.hasWAL || damage.isLogLost)
      case .setAside(let leaves): facts.handover == .rejoin(leavesCluster: leaves)
      case .installRestore: facts.hasCommittedRestore
      case .wait(.takeover(let order)): facts.handover == .takeover(order)
      case .wait(.forceCheck), .standBy(.forceCheck): hasNewFlag
      case .wait(.admission), .standBy(.admission): !facts.hasData
      case .bootstrap: !facts.hasWAL && facts.remains == nil
      case .proxy: facts.use == .proxy || facts.use == .nothing
      case .serve, .wait, .standBy, .pledge, .refuse, .refuseData: true
      }
    }
    #expect(
      seen == ["serve", "bootstrap", "force", "repair", "wait", "set-aside", "install", "proxy", "refuse"])
  }

  @Test func `a fresh start keeps a committed restore, which a running member would delete`() throws {
    try forAll { facts, plan in
      facts.handover != nil || !facts.hasCommittedRestore || !plan.runsMember
    }
  }

  @Test func `a member never runs on mismatched volumes, and serves damaged data only if forced`() throws {
    try forAll { facts, plan in
      if plan.runsMember, facts.mismatch != nil { return false }
      return plan != .serve || facts.damage == nil
    }
  }

  @Test func `a fresh start honors a pledge unless it is forced`() throws {
    try forAll { facts, plan in
      let isForced = facts.settings.forceNewCluster || facts.hasUnfinishedForce
      let isPledged = facts.hasData && !facts.record.pledges.isEmpty
      return facts.handover != nil || !isPledged || isForced || !plan.runsMember
    }
  }

  @Test func `a readonly proxy never becomes a member or a writable proxy by default`() throws {
    try forAll { facts, plan in
      if facts.settings.proxy == "readonly" {
        return plan == .proxy || plan == .refuse(facts.contradiction ?? "")
      }
      return plan != .proxy || facts.settings.proxy == "on" || !facts.wasReadOnlyProxy
    }
  }

  @Test(arguments: handovers)
  func `a handover reaches the next stage unchanged`(handover: Handover) throws {
    let (word, value) = handover.encoded
    #expect(Handover(word: word, value: try JSONValue(parsing: (value ?? .null).serialized())) == handover)
  }

  @Test func `a word without its value is no order`() {
    for word in ["", "takeover", "recover", "rejoin", "pledged", "unknown"] {
      #expect(Handover(word: word, value: .null) == nil, "\(word)")
    }
  }
}

extension StartPlan {
  fileprivate var runsMember: Bool {
    switch self {
    case .serve, .bootstrap, .force, .repair: true
    default: false
    }
  }
}
