import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// The clients of a run with accidents: they write to any member that serves, whatever its history, and read from the mirrors.
final class AccidentTraffic {
  private unowned let world: World
  private let writes: WriteTree
  private var lastNumber: Int = 0
  /// The places of processes that have ended, for reads that were under way then.
  private var ended: [(tip: Int, at: Int64)] = []
  private(set) var lastAcknowledgement: Int64 = 0
  /// The leader when the last write was acknowledged.
  private(set) weak var lastLeader: Host?

  init(_ world: World, _ writes: WriteTree) {
    self.world = world
    self.writes = writes
  }

  func start() { world.later(after: Int64(world.random.below(300_000_000))) { [unowned self] in act() } }

  /// A new cluster gets time to form.
  func forget() { (lastAcknowledgement, lastLeader) = (world.now, nil) }

  func ended(_ member: SimulatedMember) { ended = ended.suffix(Network.width) + [(member.tip, world.now)] }

  private func act() {
    start()
    if let proxy = world.pick(world.proxies) { read(from: proxy) }
    guard !isStopped, let member = world.pick(world.dataHosts.filter(\.isRunning))?.member, member.isPublished
    else { return }
    lastNumber += 1
    let put = PutRequest(key: "k\(world.random.below(9))".bytes, value: "\(lastNumber)".bytes)
    let compaction = CompactionRequest(revision: member.stateMachine.store.currentRevision)
    let caller = OwnCaller { [unowned self, weak member] isApplied in
      guard isApplied, let member else { return }
      (lastAcknowledgement, lastLeader) = (world.now, world.host(of: MemberID(member.node.lead)))
    }
    try? member.replica.proposeOwn(
      world.random.below(15) == 0 ? .compaction(compaction) : .put(put), id: member.replica.requestIDs.next(),
      by: caller,
      now: member.now)
    member.wake()
  }

  var isStopped: Bool = false

  // MARK: Mirrors

  private final class Reader: MirrorReader {
    private let done: (MirrorOutcome) -> Void
    init(_ done: @escaping (MirrorOutcome) -> Void) { self.done = done }
    func mirrorReplied(_ outcome: MirrorOutcome) { done(outcome) }
  }

  private func read(from proxy: SimulatedProxy) {
    guard var range = world.pick(proxy.coveredRanges) else { return }
    range.serializable = world.random.below(2) == 0
    let (asked, process) = (world.now, proxy.process)
    switch proxy.mirror.access(to: range, now: proxy.now) {
    case .passOn: break
    case .now(let isOld): check(range, at: proxy, currentSince: isOld || range.serializable ? nil : asked)
    case .afterConfirmation(let revision):
      let reader = Reader { [unowned self] outcome in
        guard proxy.process == process, outcome != .passOn else { return }
        check(range, at: proxy, currentSince: outcome == .current && !range.serializable ? asked : nil)
      }
      proxy.mirror.wait(reader, revision: revision, now: proxy.now)
      proxy.turn()
    }
  }

  /// - Parameter currentSince: for a linearizable read, when it was sent. Its reply must be of a history that has run since then.
  private func check(_ range: RangeRequest, at proxy: SimulatedProxy, currentSince: Int64?) {
    guard let pairs = try? proxy.mirror.store.range(range).kvs else { return }
    world.count(.mirroredRead)
    let tip = writes.served(pairs, of: range, by: proxy.name)
    guard let currentSince else { return }
    let live = world.hosts.compactMap { $0.member?.tip } + ended.filter { $0.at >= currentSince }.map(\.tip)
    expect(
      live.contains { writes.contains(tip, in: $0) },
      "\(proxy.name) answers a linearizable read with write \(tip), which no running member has")
  }
}

extension SimulatedProxy {
  /// Whether the mirror follows, and has the same keys as a member's store.
  func holds(_ store: Store) -> Bool {
    mirror.state == .following
      && coveredRanges.allSatisfy { (try? mirror.store.range($0).kvs) == (try? store.range($0).kvs) }
  }

  fileprivate var coveredRanges: [RangeRequest] {
    if options.coverage.isEverything { return [WriteTree.everything] }
    return options.coverage.ranges.compactMap { range in
      if case .before(let end) = range.end { RangeRequest(key: range.key, rangeEnd: end) } else { nil }
    }
  }
}
