import EtcdBase
import EtcdStateMachine
import EtcdWire

/// A client that watches: every change of its keys once, in order, however often it has to begin anew elsewhere.
final class Watcher: WatchClient {
  let getsGoHeaders: Bool = false
  let number: Int
  private unowned let world: World
  private let key: Bytes
  private let end: Bytes
  private let wantsPuts: Bool
  private let wantsDeletes: Bool
  private let wantsPrevious: Bool
  private let fragments: Bool

  /// The member or proxy that serves the stream, and the member's place.
  private weak var server: WatchStreams?
  private var host: Int?
  /// The stream under way, or 0.
  private var stream = 0
  private var inbox: [Bytes] = []
  private var inboxStart = 0
  private var lastArrival: Int64 = 0
  private var isSlow = false
  private var isPaused = false
  private var isCreated = false
  /// Everything below this revision has been delivered; nil before the first stream was created.
  private var next: Int64?
  /// The first change of the model that was not looked at.
  private var place = 0
  private(set) var events = 0
  private static let fullInbox = 12

  init(number: Int, world: World) {
    self.number = number
    self.world = world
    var random = SeededRandom(seed: world.seed &+ UInt64(number) &* 77)
    let isOne = random.below(3) == 0
    key = isOne ? "k\(random.below(world.plan.keys))".bytes : "k".bytes
    end = isOne ? [] : random.below(2) == 0 ? "l".bytes : "k5".bytes
    let filter = random.below(6)
    wantsPuts = filter != 0
    wantsDeletes = filter != 1
    wantsPrevious = random.below(3) == 0
    fragments = random.below(3) == 0
  }

  /// Opens a stream where there is none; otherwise now and then ends it, or becomes slow for a while.
  func act() {
    world.agenda.add(.watcher(number), at: world.now + Int64(300_000_000 + world.random.below(1_500_000_000)))
    if stream != 0 {
      if world.isHealing {
        isSlow = false
        drain()
      } else if world.random.below(20) == 0 {
        isSlow.toggle()
        if isSlow { world.count(.slowWatcher) } else { drain() }
      } else if world.random.below(40) == 0 {
        world.count(.watchCancelled)
        leave()
      }
      if stream != 0, world.random.below(10) == 0 { server?.requestProgress(stream) }
      return
    }
    var request = WatchCreateRequest(key: key, rangeEnd: end, startRevision: next ?? 0)
    request.prevKv = wantsPrevious
    request.progressNotify = true
    request.fragment = fragments
    if !wantsPuts { request.filters.append(.noput) }
    if !wantsDeletes { request.filters.append(.nodelete) }
    guard let now = choose(for: request) else { return }
    world.nextStream += 1
    stream = world.nextStream
    (inbox, inboxStart, isPaused, isCreated) = ([], 0, false, false)
    if let next { place = start(of: next) }
    server?.open([request], for: self, stream, now: now)
  }

  /// Chooses a proxy that can serve the watch, or a member. Returns the time there. Nil if nobody can be reached.
  private func choose(for request: WatchCreateRequest) -> Instant? {
    if let proxy = world.pick(world.proxies), world.random.below(4) > 0, proxy.canServe(request) {
      world.count(.mirroredWatch)
      (server, host) = (proxy.watches, nil)
      return proxy.now
    }
    let hosts = world.dataHosts.filter { $0.isRunning && !world.network.isCutFromClients($0.place) }
    guard let target = world.pick(hosts), let member = target.member else { return nil }
    (server, host) = (member.watches, target.place)
    return member.now
  }

  private func leave() {
    server?.close(stream)
    stream = 0
  }

  /// The member is gone, and with it what had not arrived.
  func broke(_ stream: Int) {
    guard self.stream == stream else { return }
    world.count(.watchBroken)
    self.stream = 0
  }

  // MARK: The stream

  var isFull: Bool { inbox.count - inboxStart >= Self.fullInbox }

  func post(_ bytes: Bytes, stream: Int) {
    guard self.stream == stream else { return }
    inbox.append(bytes)
    if isFull { isPaused = true }
    if !isSlow { schedule() }
  }

  private func schedule() {
    lastArrival = max(lastArrival + 1, world.now + Int64(50_000 + world.random.below(1_500_000)))
    world.agenda.add(.watchBatch(watcher: number, stream: stream), at: lastArrival)
  }

  private func drain() {
    for _ in inboxStart..<max(inbox.count, inboxStart) { schedule() }
  }

  func receive(_ stream: Int) {
    guard self.stream == stream, inboxStart < inbox.count, !isSlow else { return }
    if let host, world.network.isCutFromClients(host) {
      world.count(.watchBroken)
      return leave()
    }
    let bytes = inbox[inboxStart]
    inboxStart += 1
    if inboxStart == inbox.count { (inbox, inboxStart) = ([], 0) }
    guard let response = try? WatchResponse(decoding: bytes) else { finding("a watch response cannot be read") }
    take(response)
    if isPaused, inbox.count - inboxStart < Self.fullInbox / 2 {
      isPaused = false
      server?.setPaused(stream, false)
    }
  }

  private var who: String { "watcher \(number) at \(server?.name ?? "nobody")" }

  private func take(_ response: WatchResponse) {
    let revision = response.header?.revision ?? 0
    if response.created {
      expect(!response.canceled, "\(who) is refused: \(response.cancelReason)")
      expect(!isCreated, "\(who) is created twice")
      isCreated = true
      if next == nil {
        next = revision + 1
        place = start(of: revision + 1)
      }
      return
    }
    expect(isCreated, "\(who) hears of changes before it is created")
    if response.canceled || response.compactRevision != 0 { return compacted(response.compactRevision) }
    if response.events.isEmpty, !response.fragment { return progressed(to: revision) }
    for event in response.events { take(event) }
    if response.fragment { return }
    endOfRevision()
    // Some clients resume from the header's revision, so no event up to it may still be missing.
    progressed(to: revision)
  }

  /// All changes of a revision come together, unless the response is cut and says so.
  private func endOfRevision() {
    guard let last = next else { return }
    let changes = world.truth.model.changes
    while place < changes.count, changes[place].main == last {
      expect(!wants(changes[place]), "\(who) hears of a part of revision \(last) only")
      place += 1
    }
    next = last + 1
  }

  private func start(of revision: Int64) -> Int {
    let starts = world.truth.model.starts
    return revision < starts.count ? starts[Int(revision)] : world.truth.model.changes.count
  }

  private func wants(_ change: Model.Change) -> Bool {
    (change.isDelete ? wantsDeletes : wantsPuts) && Model.holds(key, end, change.key)
  }

  private func take(_ event: KVEvent) {
    let changes = world.truth.model.changes
    while place < changes.count, !wants(changes[place]) { place += 1 }
    guard let pair = event.kv, place < changes.count else {
      finding("\(who) hears of a change that was not made: \(event)")
    }
    let change = changes[place]
    expect(
      change.pair == pair && change.isDelete == (event.type == .delete),
      "\(who) expects revision \(change.main).\(change.sub) \(change.pair), hears of \(pair.modRevision) \(pair)"
    )
    let isCreation = !change.isDelete && pair.version == 1
    expect(
      !wantsPrevious || isCreation || event.prevKv != nil,
      "\(who) hears of revision \(change.main) without the pair before it")
    place += 1
    next = change.main
    events += 1
  }

  private func progressed(to revision: Int64) {
    let changes = world.truth.model.changes
    expect(
      revision <= world.truth.model.revision, "\(who) is told of progress to \(revision), which is not yet")
    while place < changes.count, changes[place].main <= revision {
      expect(
        !wants(changes[place]),
        "\(who) is told of progress to \(revision), and \(changes[place].main) is missing")
      place += 1
    }
    next = max(next ?? 0, revision + 1)
  }

  /// A compaction leaves the changes of its own revision, but not the pairs before them: who wants those goes on behind it.
  private func compacted(_ revision: Int64) {
    expect(
      revision > (next ?? .max) && revision <= world.truth.model.compacted + (wantsPrevious ? 1 : 0),
      "\(who) at \(next ?? 0) is cancelled by the compaction of \(revision)")
    world.count(.watchCompacted)
    next = revision
    place = start(of: revision)
    leave()
  }

  /// Nothing is missing: everything that it wants has arrived.
  var isComplete: Bool {
    let changes = world.truth.model.changes
    guard next != nil else { return false }
    while place < changes.count, !wants(changes[place]) { place += 1 }
    return place >= changes.count
  }
}
