import EtcdBase
import EtcdJoin
import Glibc

/// The clock, the network and the pool of addresses that the namespaces of one run share.
final class World {
  /// The conditions under which docs/join.md excludes a second cluster. Each run keeps one, and is free to break the others.
  enum Assumption: CaseIterable { case fewNewVolumes, completeDNS, manualBootstrap, backups }

  /// What `--join` stands for.
  enum Naming {
    case allRecords, seedRecord
    /// The host names of the first machines, which each namespace resolves to its own.
    case urlList
    /// Each machine lists only the host name of the one before it.
    case urlChain

    var isList: Bool { self == .urlList || self == .urlChain }
  }

  nonisolated(unsafe) private static var currentRun: String = ""

  let seed: UInt64
  let minutes: Int64
  let isLoud: Bool
  let assumption: Assumption
  let naming: Naming
  let size: Int
  let replaceAfter: TimeSpan = .seconds(30)
  var random: SeededRandom
  var now: Instant = Instant(nanoseconds: 0)
  var namespaces: [Namespace] = []
  var pool: AddressPool = AddressPool()
  /// The candidates that have ever stored each membership.
  var pledges: [UInt64: Set<MemberID>] = [:]
  /// Where each process has run.
  var homes: [UInt64: Namespace] = [:]
  var counts: [String: Int] = [:]
  var isHealed: Bool = false
  private var deliveries: [(at: Instant, run: () -> Void)] = []

  init(seed: UInt64, minutes: Int64, isLoud: Bool) {
    self.seed = seed
    self.minutes = minutes
    self.isLoud = isLoud
    random = SeededRandom(seed: seed)
    assumption = Assumption.allCases[random.below(4)]
    size = [2, 3, 3, 3, 3, 5][random.below(6)]
    let namings: [Naming] = [.allRecords, .allRecords, .allRecords, .seedRecord, .urlList, .urlChain]
    naming = assumption == .completeDNS ? .allRecords : namings[random.below(namings.count)]
  }

  func run() {
    Self.currentRun = "seed \(seed); again with: simulate-join --seeds \(seed) --minutes \(minutes) --loud"
    note("\(assumption), \(naming), size \(size)")
    let (clusters, copies) = [(1, 0), (1, 0), (1, 0), (2, 0), (1, 1), (2, 1)][random.below(6)]
    for _ in 0..<clusters { addNamespace().populate() }
    // The namespaces share the time, so that all runs cost about the same.
    let end = now + .seconds(60 * minutes / Int64(clusters + copies))
    while now < end {
      for space in namespaces where chance(space.served == nil ? 5 : 4) { space.strike() }
      if namespaces.count < clusters + copies, chance(4),
        let original = pick(namespaces.filter { $0.served != nil })
      {
        addNamespace().populate(copying: original)
      }
      tick()
    }
    isHealed = true
    settle(after: "the faults")
    if let space = pick(namespaces.filter { $0.served?.leader != nil }), chance(60) {
      if chance(50) { space.recoverFromLostQuorum() } else { space.forceAllMembers() }
      settle(after: "the recovery")
    }
    restartEverything()
    settle(after: "a full restart")
    // These refer back to the world.
    for space in namespaces { space.dissolve() }
    (namespaces, deliveries, homes) = ([], [], [:])
  }

  private func addNamespace() -> Namespace {
    namespaces.append(Namespace(self, name: "ns\(namespaces.count + 1)"))
    return namespaces[namespaces.count - 1]
  }

  private func restartEverything() {
    for space in namespaces where chance(50) { space.delayDNS() }
    move(namespaces.flatMap(\.machines))
    run(for: span(upTo: 10))
  }

  private func settle(after cause: String) {
    note("the end of \(cause)")
    for space in namespaces { space.heal() }
    run(for: replaceAfter * 10) { namespaces.allSatisfy(\.isSettled) }
    for space in namespaces {
      expect(space.isSettled, "\(space.name) has not healed after \(cause): \(space.state)")
    }
  }

  /// Returns whether the condition was met in time.
  @discardableResult
  func run(for span: TimeSpan, until isDone: () -> Bool = { false }) -> Bool {
    let deadline = now + span
    while now < deadline, !isDone() { tick() }
    return isDone()
  }

  private func tick() {
    // The races of a bootstrap need short steps.
    let isBootstrapping = namespaces.allSatisfy { $0.served == nil }
    now = now + .milliseconds(Int64(isBootstrapping ? 50 + random.below(200) : 300 + random.below(600)))
    for space in namespaces where assumption == .manualBootstrap { space.allowFirstBootstrap() }
    for machine in namespaces.flatMap(\.machines).shuffled(using: &random) {
      machine.step()
      while let place = deliveries.firstIndex(where: { $0.at <= now }) { deliveries.remove(at: place).run() }
    }
    for cluster in namespaces.flatMap(\.clusters) { cluster.step() }
  }

  func chance(_ percent: Int) -> Bool { random.below(100) < percent }
  func span(upTo seconds: Int) -> TimeSpan { .milliseconds(Int64(random.below(seconds * 1_000))) }
  func pick<Item>(_ items: [Item]) -> Item? { items.isEmpty ? nil : items[random.below(items.count)] }

  // MARK: The network

  func takeAddress(for space: Namespace) -> String {
    chance(namespaces.count > 1 ? 85 : 50) ? pool.reuse(in: space) : pool.unused()
  }

  /// The machines restart with new addresses, or with those that any machine has given up.
  func move(_ moved: [Machine]) {
    for machine in moved { pool.release(addressOf: machine) }
    for machine in moved {
      machine.kill(for: span(upTo: 3))
      machine.address = takeAddress(for: machine.space)
    }
    note("\(moved.map(\.title)) move to \(moved.map(\.address))", counting: "moves")
  }

  func machine(at address: String?) -> Machine? {
    for space in namespaces {
      for machine in space.machines where machine.address == address { return machine }
    }
    return nil
  }

  /// A request and its reply, either of which may be late or lost.
  func ask(_ url: String, from asker: Machine, _ process: Process) {
    let (id, origin) = (asker.volume.record.id, process.survey.returnAddresses(for: url))
    let timeout = now + Limits.Join.replyTimeout
    func deliver(at time: Instant, _ run: @escaping () -> Void) { deliveries.append((time, run)) }
    deliver(at: now + delay(in: asker.space)) { [unowned self] in
      guard let target = machine(at: asker.resolve(url)), target.side == asker.side, isHealed || !chance(1),
        let reply = target.reply(to: id, at: origin)
      else {
        return deliver(at: timeout) { asker.receive(.silent("timeout"), from: url, process, outsider: nil) }
      }
      let outsider = target.space === asker.space ? nil : Evidence(target)
      deliver(at: now + delay(in: asker.space)) { asker.receive(reply, from: url, process, outsider: outsider) }
    }
  }

  private func delay(in space: Namespace) -> TimeSpan {
    !isHealed && chance(space.served == nil ? 30 : 3) ? span(upTo: 1) : .zero
  }

  func note(_ text: @autoclosure () -> String, counting kind: String? = nil) {
    if let kind { counts[kind, default: 0] += 1 }
    if isLoud { print("\(now.nanoseconds / 1_000_000) ms: \(text())") }
  }

  func expect(_ holds: Bool, _ what: @autoclosure () -> String) {
    if holds { return }
    print("invariant broken: \(what())")
    Self.reportFinding()
  }

  static func reportFinding() -> Never {
    print("FINDING: \(currentRun)")
    exit(1)
  }
}
