import EtcdBase
import EtcdPlatform

/// What a seed draws before its run begins.
struct Plan {
  /// Two equal mirrors with `--stale`, next to the members.
  enum MirrorPair { case withCredentials, withoutCredentials }

  var memberCount: Int = chance.among(1, 3, 3, 3, 3, 3, 5)
  /// The last founder is a witness, and the operator may replace it.
  var hasWitness: Bool = chance.oneIn(4)
  var hasPriorities: Bool = chance.oneIn(5)
  /// The members take each other for Go etcd, because the network hides their protocol levels and roles.
  var hasGoMembers: Bool = chance.oneIn(6)
  var changesMembers: Bool = chance.oneIn(4)
  var usesAuthentication: Bool = chance.oneIn(2)
  var disablesAuthentication: Bool = chance.oneIn(2)
  var hasV2Users: Bool = chance.oneIn(4)
  /// The operator lowers the cluster version, and raises it again.
  var changesVersion: Bool = chance.oneIn(5)
  /// The proxies next to the members serve tenants, and reach the members over TLS.
  var hasTenants: Bool = chance.oneIn(4)
  /// URLs have host names instead of addresses.
  var usesNames: Bool = chance.oneIn(3)
  /// Some members are far from their peers, so clients often know more than they do.
  var hasRemoteMembers: Bool = chance.oneIn(2)
  /// Each member has a zone of its own, and each proxy shares one with a member. Followers then commit by themselves.
  var hasZones: Bool = chance.oneIn(3)
  /// Writers of keys use only leasing proxies.
  var usesLeasing: Bool = chance.oneIn(10)
  var heartbeatInterval: TimeSpan = .milliseconds(chance.among(50, 100, 100, 100, 300))
  var memberOptions: Options = .drawnForMembers()
  var knobs: [Knob: Int] = Plan.drawKnobs()
  var proxyCount: Int = chance.among(0, 0, 1, 2, 2, 3)

  /// Each proxy has a mirror, and connects to the proxy before it.
  var chainsMirrors: Bool = chance.oneIn(6)
  /// Every proxy has a mirror of all keys, and no other feature.
  var mirrorsAll: Bool = false
  /// Nil unless the first two proxies are such a pair.
  var mirrorPair: MirrorPair?
  var keyClients: Int = 1 + chance.below(4)
  var pipeliningClients: Int = chance.among(0, 1, 2)
  var leaseClients: Int = chance.below(4)
  var lockClients: Int = chance.among(0, 2, 3)
  var watchClients: Int = 1 + chance.below(4)
  /// A client keeps requesting a watch whose key exceeds what members accept.
  var hasOversizedWatch: Bool = chance.oneIn(8)
  var v2Clients: Int = chance.among(0, 0, 2)
  var keyCount: Int = 2 + chance.below(9)
  /// Clients often write all keys at once, and delete them again.
  var hasChurn: Bool = chance.oneIn(4)
  var longestValue: Int = chance.among(3_000, 3_000, 40_000)
  /// The mean time between two requests of a client.
  var clientPause: TimeSpan = .milliseconds(chance.among(30, 100, 400))

  /// The proxies find the members in DNS.
  var usesDiscovery: Bool = false
  /// Nil unless the members run with `--join`.
  var join: JoinPlan?
  /// The secrets with which the members first start.
  var secrets: SecretStep = .none
  /// The members' client URLs do not say `http`, so a new cluster requires TLS and authentication.
  var securesClients: Bool = false

  /// The run has neither faults nor the usual clients, so the `CredentialDrill` of its ending comes at once.
  var hasOnlyEnding: Bool = false
  /// Before the first fault, clients write more than the members or their links can handle.
  var beginsWithOverload: Bool = chance.oneIn(4)
  var faults: [Fault] = Plan.drawFaults()
  /// The mean time between two faults.
  var faultPause: TimeSpan = .seconds(chance.among(1, 3, 8))

  var usesJWT: Bool { memberOptions["auth-token"] != nil }
  var electionTimeout: TimeSpan { heartbeatInterval * 10 }

  init(_ arguments: Arguments, scene: Scene?) {
    proxyCount = arguments.proxies ?? proxyCount
    switch arguments.mode {
    case .faults: if proxyCount >= 2, !usesLeasing, chance.oneIn(4) { pairMirrors() }
    case .outages: arrangeForOutages(proxyCount: max(arguments.proxies ?? 3, 2))
    case .scenes: scene?.arrange(&self)
    case .accidents: arrangeForAccidents(proxyCount: arguments.proxies ?? 1)
    case .restores: arrangeForRestores(proxyCount: arguments.proxies ?? 1)
    case .joins: arrangeForJoins()
    case .discovery: arrangeForDiscovery(proxyCount: arguments.proxies ?? 3)
    case .secrets: arrangeForSecrets(proxyCount: arguments.proxies ?? min(proxyCount, 1))
    case .benchmark: arrangeForBenchmark()
    }
    if hasChurn { knobs[.deletionSliceKeys] = 1 }
    hasWitness = hasWitness && memberCount > 1
    usesLeasing = usesLeasing && proxyCount > 0
    usesAuthentication = usesAuthentication && !usesLeasing
    hasV2Users = hasV2Users && !usesAuthentication
    hasTenants = hasTenants && proxyCount > 0 && usesAuthentication && !hasGoMembers
    if hasGoMembers {
      hasPriorities = false
      changesMembers = false
    }
  }

  /// Some runs meet only a few kinds of faults, so that one kind does not hide what another would show.
  private static func drawFaults() -> [Fault] {
    let percent = chance.among(10, 30, 60, 100)
    return Fault.allCases.filter { _ in chance.below(100) < percent }
  }

  private static func drawKnobs() -> [Knob: Int] {
    // A power cut copies the whole file, so segments are always small.
    var knobs: [Knob: Int] = [.walSegmentBytes: chance.among(4, 16, 64) * 1_024]
    knobs[.savedPasswordCost] = 4
    if chance.oneIn(2) { knobs[.raftMessageBytes] = chance.among(200, 2_000) }
    if chance.oneIn(2) { knobs[.inflightMessages] = chance.among(2, 8) }
    if chance.oneIn(2) { knobs[.deletionSliceKeys] = 1 }
    if chance.oneIn(2) { knobs[.watchSliceRows] = chance.among(1, 5) }
    if chance.oneIn(2) { knobs[.watchFragmentBytes] = chance.among(1, 200) }
    if chance.oneIn(2) { knobs[.readSliceRows] = chance.among(1, 3) }
    if !chance.oneIn(4) { knobs[.leaseCheckpointSeconds] = 1 }
    if chance.oneIn(6) {
      knobs[.watchResponseBytes] = 1_500
      // With the real limits, a slice of history is far smaller than the largest response.
      knobs[.watchSliceRows] = 1
    }
    return knobs
  }

  /// Three members with default settings, and nothing else that could disturb them.
  mutating func simplify() {
    memberCount = 3
    proxyCount = 0
    heartbeatInterval = .milliseconds(100)
    faults = []
    beginsWithOverload = false
    hasWitness = false
    hasPriorities = false
    hasGoMembers = false
    changesMembers = false
    usesAuthentication = false
    usesLeasing = false
    hasRemoteMembers = false
    hasV2Users = false
    changesVersion = false
    hasChurn = false
    pipeliningClients = 0
    hasOversizedWatch = false
    hasZones = false
    memberOptions = Options()
    knobs = knobs.filter { $0.key == .walSegmentBytes }
  }

  private mutating func pairMirrors() {
    mirrorPair = chance.oneIn(5) ? .withoutCredentials : .withCredentials
    usesAuthentication = true
    hasTenants = false
    knobs[.watchResponseBytes] = nil
    memberOptions.draw("max-open-requests-per-client", "40")
  }

  private mutating func arrangeForOutages(proxyCount: Int) {
    let drawn = self
    simplify()
    self.proxyCount = proxyCount
    hasOnlyEnding = true
    knobs = drawn.knobs
    memberOptions = drawn.memberOptions
    memberOptions.keep(only: "bcrypt-cost", "auth-token", "auth-token-ttl", "max-concurrent-streams")
    pairMirrors()
  }

  private mutating func arrangeForAccidents(proxyCount: Int) {
    self.proxyCount = proxyCount
    mirrorsAll = true
    hasGoMembers = false
    changesMembers = false
    hasTenants = false
    hasV2Users = false
    usesLeasing = false
    if memberCount == 3, !hasWitness, chance.oneIn(4) { memberCount = 2 }
    memberOptions.keep(
      only: "snapshot-count", "snapshot-catchup-entries", "pre-vote", "max-wals", "max-snapshots", "bcrypt-cost"
    )
    knobs[.watchResponseBytes] = nil
    faults.removeAll { [.lostLog, .damagedStore, .bitRot].contains($0) }
    faultPause = .seconds(chance.among(6, 15, 30))
  }

  private mutating func arrangeForRestores(proxyCount: Int) {
    self.proxyCount = proxyCount
    mirrorsAll = true
    hasGoMembers = false
    changesMembers = false
    usesAuthentication = false
    hasV2Users = false
    usesLeasing = false
    hasPriorities = false
    memberCount = chance.among(1, 2, 3, 3, 3, 3, 3, 4, 5)
    hasWitness = hasWitness && memberCount == 3
    heartbeatInterval = .milliseconds(100)
    secrets = .first
    join = JoinPlan(size: hasWitness ? 2 : memberCount)
    memberOptions.keep(
      only: "snapshot-count", "snapshot-catchup-entries", "pre-vote", "max-wals", "max-snapshots", "wal-dir")
    knobs[.watchResponseBytes] = nil
    faults.removeAll(where: \.breaksDisk)
    faults += [.kill, .partition, .failingNames]
    faultPause = .seconds(chance.among(3, 6, 15))
  }

  private mutating func arrangeForJoins() {
    let drawn = self
    simplify()
    // Each `Deployment` adds its own.
    memberCount = 0
    usesNames = false
    hasTenants = false
    secrets = .first
    securesClients = chance.oneIn(2)
    memberOptions = drawn.memberOptions
    memberOptions.keep(only: "snapshot-count", "snapshot-catchup-entries", "wal-dir")
    faults = drawn.faults.filter { !$0.breaksDisk } + [.kill, .partition, .failingNames]
    faultPause = .seconds(chance.among(1, 3))
  }

  private mutating func arrangeForSecrets(proxyCount: Int) {
    self.proxyCount = proxyCount
    memberCount = max(memberCount, 3)
    hasGoMembers = false
    changesMembers = false
    usesLeasing = false
    beginsWithOverload = false
    // The drill waits for all members to catch up while the clients write.
    hasRemoteMembers = false
    knobs[.inflightMessages] = nil
    clientPause = .milliseconds(400)
    faultPause = .seconds(chance.among(1, 3))
    guard chance.oneIn(2) else { return }
    secrets = .first
    securesClients = true
    usesAuthentication = true
    disablesAuthentication = false
    self.proxyCount = 0
    v2Clients = 0
  }

  private mutating func arrangeForDiscovery(proxyCount: Int) {
    simplify()
    self.proxyCount = proxyCount
    usesNames = true
    usesDiscovery = true
  }

  private mutating func arrangeForBenchmark() {
    simplify()
    proxyCount = 2
    keyClients = 4
    leaseClients = 2
    lockClients = 2
    watchClients = 4
    v2Clients = 1
    clientPause = .milliseconds(30)
  }
}
