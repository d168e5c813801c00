import EtcdBase

/// What a seed's run is like: drawn once, at its beginning.
struct Plan {
  var members: Int
  var clients: Int
  var watchers: Int
  var keys: Int
  /// Mean time between two operations of a client, in nanoseconds.
  var pace: Int64
  /// Mean time between two faults.
  var faultPace: Int64
  var faults: [Fault]
  /// Messages in a thousand that are lost, and that arrive twice, at any time.
  var loss: Int
  var doubling: Int
  /// Whether messages between two members keep their order, as on one stream.
  var isOrdered: Bool
  var latency: Int64
  var preVotes: Bool
  var inflights: Int
  var messageBytes: Int
  var segmentBytes: Int
  var snapshotCount: UInt64
  var catchUpEntries: UInt64
  var keptFiles: Int
  var changesMembers: Bool
  /// The last founder is a witness, and the operator may add others.
  var hasWitness: Bool
  var hasPriorities: Bool
  var prefersGoMembers: Bool

  /// The members with data behave as Go's: they do not know the witness, tell no protocol level and repair nobody.
  var hasGoMembers: Bool { prefersGoMembers && hasWitness && !changesMembers }

  init(_ random: inout SeededRandom) {
    members = [1, 3, 3, 3, 3, 5][random.below(6)]
    clients = 2 + random.below(3)
    watchers = 1 + random.below(4)
    keys = 3 + random.below(14)
    pace = Int64([40, 150, 400, 900][random.below(4)]) * 1_000_000
    faultPace = Int64([3, 8, 15][random.below(3)]) * 1_000_000_000
    // Some runs meet a few kinds of faults only, so that one kind does not hide what another would show.
    let share = 2 + random.below(4)
    faults = Fault.struck.filter { _ in random.below(5) < share }
    loss = random.below(3) == 0 ? random.below(50) : 0
    doubling = random.below(3) == 0 ? random.below(50) : 0
    isOrdered = random.below(2) == 0
    latency = Int64(100_000 + random.below(3_000_000))
    preVotes = random.below(4) > 0
    inflights = [2, 8, 512][random.below(3)]
    messageBytes = [200, 2_000, 1 << 20][random.below(3)]
    segmentBytes = [4, 16, 64][random.below(3)] * 1024
    snapshotCount = UInt64([20, 100, 600][random.below(3)])
    catchUpEntries = UInt64([0, 10, 100][random.below(3)])
    keptFiles = 1 + random.below(4)
    changesMembers = random.below(3) == 0
    // A third of all clusters, since a sixth has one member.
    hasWitness = members > 1 && random.below(5) < 2
    hasPriorities = random.below(4) == 0
    prefersGoMembers = random.below(3) == 0
  }

  /// `Accidents` has its own clients, changes of members and damage.
  mutating func makeRoomForAccidents(_ random: inout SeededRandom) {
    (clients, watchers, changesMembers, prefersGoMembers) = (0, 0, false, false)
    if members == 3, !hasWitness, random.below(4) == 0 { members = 2 }
    faults.removeAll { [.moveLeader, .logLost, .storeLost, .bitRot].contains($0) }
    faultPace *= 2
  }
}

/// What can happen to a cluster, and what is counted to show that it did.
enum Fault: Int, CaseIterable {
  // The network.
  case lossyNetwork, doublingNetwork, reorderingNetwork, slowNetwork, slowLink
  case oneWayCut, cutLink, isolatedMember, isolatedLeader, halves, bridge, flap, swizzle
  case refusedLink, refusedLeader, falseRefusal, resetLink
  case clientsCut, repliesLost
  // Processes.
  case kill, killLeader, powerCut, powerCutLeader, powerCutAll, killInWrite, pause, pauseLeader, restartLoop
  // Disks.
  case slowDisk, stuckDisk, hangingDisk, ioError, noSpace, ioErrorAtStart, bitRot, logLost, storeLost
  // Clocks.
  case fastClock, slowClock, wallForward, wallBack
  // Members.
  case addLearner, promoteLearner, addVoter, removeMember, removeLeader, moveLeader, addWitness, removeWitness
  // Clients.
  case clientTimeout, clientFailover, watchCancelled, watchBroken, slowWatcher, compaction, expiredLease

  // Not struck: consequences.
  case messageLost, messageDoubled, snapshotSent, snapshotLost, snapshotInstalled, snapshotSaved, tornEnd
  case deletionSliced, killedInDeletion, snapshotInDeletion
  case storeFromSnapshotFile, stoppedByDisk, startRefused, leaderElected, watchCompacted, toldOfRemoval
  case witnessReliedOn, handedOver, digestCompared, logReplaced, storeReplaced, crashedInRepair
  // Of runs with accidents.
  case minorityEmptied, majorityEmptied, minorityRolledBack, majorityRolledBack, restored, forced, grown
  case copyDamaged, copyMadeOdd, historyRefused, forkRefused, emptyRefused, stoppedByHistory, storeQuarantined
  // Of proxies.
  case proxyKilled, proxyCut, proxyDelayed, historyLost
  case mirrorLoaded, mirrorDiscarded, mirroredRead, oldRead, readPassedOn, mirroredWatch

  var isOfAccidents: Bool { rawValue >= Fault.minorityEmptied.rawValue && !isOfProxies }
  var isOfProxies: Bool { rawValue >= Fault.proxyKilled.rawValue }

  static let struck: [Fault] = allCases.filter { $0.rawValue <= Fault.wallBack.rawValue || $0 == .moveLeader }
}

struct Counts {
  private(set) var values = [Int](repeating: 0, count: Fault.allCases.count)
  subscript(_ fault: Fault) -> Int { values[fault.rawValue] }
  mutating func add(_ fault: Fault) { values[fault.rawValue] += 1 }
  mutating func add(_ other: Counts) { for place in values.indices { values[place] += other.values[place] } }
}
