import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdMirror
import EtcdProxyHistory
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// A proxy with the real `Mirror`. It carries out what the mirror asks for, with a false network and disk, as the module `Proxy`
/// does. Now and then it is killed or cut off.
final class SimulatedProxy {
  let number: Int
  unowned let world: World
  let options: Mirror.Options
  /// Counts its starts. What was sent to an earlier process is lost.
  private(set) var process = 0
  private(set) var mirror: Mirror!
  private(set) var watches: WatchStreams!
  /// The store that the mirror got last, finished or not.
  private var newestStore: MemoryStore?
  private var committing: [ObjectIdentifier] = []
  private var isTurnScheduled = false
  private var confirmationScheduled: Instant?

  // The way to the members.
  var isCut = false
  /// Added to the time of each message from a member.
  var delay: Int64 = 0
  /// The member that it prefers.
  var host = 0
  /// A member that it does not watch.
  var unwatched: Int?
  var calls: Set<UInt64> = []
  var upstream: UpstreamStream?
  var choice = HistoryChoice<Int>()
  /// The processes that it has checked, by their place.
  var connected: [Int: Connected] = [:]

  /// The newest revision that this process has shown.
  var shown: Int64 = 0

  init(number: Int, world: World) {
    self.number = number
    self.world = world
    var random = SeededRandom(seed: world.seed &+ UInt64(number) &* 1_001)
    var options = Mirror.Options(seed: random.next())
    let ranges: [[KeyRange]] = [
      [], [], [KeyRange("k".bytes, "l".bytes)], [KeyRange("k".bytes, "k5".bytes)],
      [KeyRange("k1".bytes, "k3".bytes), KeyRange("k5".bytes, "k8".bytes)],
    ]
    options.coverage = Coverage(ranges[random.below(ranges.count)])
    options.maxStaleness = .milliseconds([1_500, 5_000][random.below(2)])
    options.outageStaleness = [.zero, .seconds(5), .always][random.below(3)]
    options.historyTime = .seconds([0, 10, 300][random.below(3)])
    self.options = options
  }

  var name: String { "proxy \(number)" }
  var now: Instant { Instant(nanoseconds: world.now) }
  func below(_ bound: Int) -> Int { world.random.below(bound) }

  // MARK: Processes

  func start(with kept: MemoryStore? = nil) {
    process += 1
    newestStore = kept
    mirror = Mirror(options, backend: kept, now: now)
    watches = WatchStreams(
      hub: mirror.hub, store: mirror.store, name: name, isMirror: true,
      header: { [unowned self] in mirror.header }, wake: { [unowned self] in scheduleTurn(after: 0) })
    (calls, upstream, shown, isTurnScheduled, confirmationScheduled) = ([], nil, 0, false, nil)
    (isCut, delay, unwatched) = (false, 0, nil)
    let remembered = kept == nil || choice.isProvisional ? nil : choice.followed
    (choice, connected) = (HistoryChoice(remembered: remembered), [:])
    tick()
    inProcess(after: Int64(500_000_000 + below(8_000_000_000))) { $0.misfortune() }
  }

  func kill() {
    world.count(.proxyKilled)
    upstream?.close()
    let stores = [newestStore, mirror.store.backend as? MemoryStore].compactMap { $0 }
    let kept = below(3) == 0 ? nil : world.pick(stores)?.reopened(commits: .onDemand)
    world.say("\(name) is killed\(kept == nil ? ", its disk lost" : "")")
    watches.breakAll()
    start(with: kept)
  }

  /// Runs `work` unless the process has ended by then.
  func inProcess(after span: Int64, _ work: @escaping (SimulatedProxy) -> Void) {
    let process = process
    world.later(after: span) { [unowned self] in if self.process == process { work(self) } }
  }

  // MARK: Turns

  private func tick() {
    inProcess(after: 100_000_000) { $0.tick() }
    if world.isHealing { (isCut, delay, unwatched) = (false, 0, nil) }
    probeHealth()
    mirror.tick(now: now)
    turn()
  }

  func scheduleTurn(after span: Int64) {
    if isTurnScheduled { return }
    isTurnScheduled = true
    inProcess(after: span) {
      $0.isTurnScheduled = false
      $0.turn()
    }
  }

  /// Follows every event.
  func turn() {
    carryOut()
    if mirror.endTurn(now: now) { scheduleTurn(after: 1_000_000) }
    carryOut()
    watches.deliver()
    driveCommits()
    if let due = mirror.confirmationDue, due != confirmationScheduled {
      confirmationScheduled = due
      inProcess(after: max(0, (due - now).nanoseconds)) {
        $0.mirror.tick(now: $0.now)
        $0.turn()
      }
    }
  }

  private func carryOut() {
    while true {
      let effects = mirror.removeEffects()
      if effects.isEmpty { return }
      for effect in effects { carryOut(effect) }
    }
  }

  private func carryOut(_ effect: MirrorEffect) {
    switch effect {
    case .openBackend: openBackend()
    case .discard(_, let keys): if keys != nil, mirror.state == .following { world.count(.mirrorLoaded) }
    case .fetchPage(let range, let number): call(range, number)
    case .confirm(let range, let number): call(range, number)
    case .openWatch(let requests, let stream): upstream = UpstreamStream(self, stream, requests)
    case .closeWatch(let stream): if upstream?.number == stream { upstream?.close() }
    case .requestProgress: upstream?.requestProgress()
    case .endWatchers(let reason):
      // A compaction leaves only the last change of a key in its own revision. A mirror that continues there may miss one.
      let revision = mirror.store.currentRevision
      expect(
        !world.hasOneHistory || world.truth.model.compacted > revision,
        "\(name) discards revision \(revision): \(reason)")
      world.count(.mirrorDiscarded)
      watches.closeAll()
    case .historyChanged(let reason):
      expect(mayChangeHistory, "\(name) takes its cluster for another history: \(reason)")
      forgetHistory()
    case .stopped: finding("\(name) stops")
    }
  }

  private func openBackend() {
    inProcess(after: Int64(below(20_000_000))) {
      if $0.below(10) == 0 {
        $0.mirror.backendFailed(now: $0.now)
      } else {
        let backend = MemoryStore(commits: .onDemand)
        $0.newestStore = backend
        $0.mirror.backendReady(backend, now: $0.now)
      }
      $0.turn()
    }
  }

  private func driveCommits() {
    for case let backend? in [newestStore, mirror.store.backend as? MemoryStore] {
      let id = ObjectIdentifier(backend)
      guard backend.isCommitting, !committing.contains(id) else { continue }
      committing.append(id)
      world.later(after: Int64(500_000 + below(20_000_000))) { [unowned self] in
        backend.completeCommit()
        committing.removeAll { $0 == id }
        scheduleTurn(after: 0)
      }
    }
  }
}

// MARK: - The end of a run

extension SimulatedProxy {
  /// It shows the newest revision.
  var isLevel: Bool { mirror.state == .following && mirror.store.currentRevision == world.truth.model.revision }

  /// It holds what the cluster holds.
  func compare() {
    for range in options.coverage.ranges {
      let request = RangeRequest(key: range.key, rangeEnd: range.end == .open ? [0] : range.endBytes)
      let expected = world.truth.model.range(request, at: world.truth.model.revision)
      let found = try? mirror.store.range(request)
      expect(found?.kvs == expected.kvs, "\(name) holds other keys than the cluster")
    }
  }
}

extension KeyRange {
  fileprivate var endBytes: Bytes {
    if case .before(let end) = end { return end }
    return []
  }
}
