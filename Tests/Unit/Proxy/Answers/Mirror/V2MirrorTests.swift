import EtcdBase
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdMirror

/// A cluster's v2 store, and a mirror of it.
private final class V2Cluster {
  private(set) var store = V2Store()
  let mirror: V2Mirror
  private(set) var now = Instant(nanoseconds: 0)
  private(set) var loads = 0
  private(set) var confirmations = 0
  private(set) var watches = 0
  var isAway = false
  /// Events stay at the member.
  var isSilent = false
  private var clusterID = ClusterID(1)
  private var stream: (number: UInt64, watcher: Int)?

  init(_ change: (inout Mirror.Options) -> Void = { _ in }) {
    var options = Mirror.Options(seed: 1)
    change(&options)
    mirror = V2Mirror(options)
  }

  private var head: V2ReplyHead { V2ReplyHead(clusterID: clusterID, index: store.index, raftIndex: 7) }

  /// Carries out everything that is due now.
  func run() {
    mirror.tick(now: now)
    while true {
      sendEvents()
      let effects = mirror.removeEffects()
      if effects.isEmpty { return }
      for effect in effects { perform(effect) }
    }
  }

  func advance(_ span: TimeSpan) {
    now = now + span
    run()
  }

  private func sendEvents() {
    if isSilent { return }
    for notice in store.nextNotifications() {
      guard let stream, stream.watcher == notice.watcher else { continue }
      guard let event = V2Event(clientLine: notice.event.clientLine()) else {
        Issue.record("an event cannot be read back")
        continue
      }
      mirror.receive(event, stream: stream.number, now: now)
    }
  }

  private func perform(_ effect: V2MirrorEffect) {
    switch effect {
    case .openWatch(let number):
      let start = isAway ? nil : try? store.watch("/1", recursive: true, stream: true, since: 0)
      guard let watcher = start?.watcher else {
        return mirror.watchEnded(.unreachable, stream: number, now: now)
      }
      watches += 1
      stream = (number, watcher)
      mirror.watchBegan(head, stream: number, now: now)
    case .closeWatch: cut()
    case .load(let number):
      loads += 1
      guard !isAway, let read = try? store.get("/1", recursive: true),
        let reply = V2Event(clientLine: read.clientLine(), index: read.etcdIndex)
      else { return mirror.callFailed(.unreachable, number: number, now: now) }
      mirror.loaded(reply, head, number: number, now: now)
    case .confirm(let number):
      confirmations += 1
      if isAway { return mirror.callFailed(.unreachable, number: number, now: now) }
      mirror.confirmed(head, number: number, now: now)
    }
  }

  /// The watch loses its connection.
  func cut() {
    guard let cut = stream else { return }
    stream = nil
    store.removeWatcher(cut.watcher)
    mirror.watchEnded(.unreachable, stream: cut.number, now: now)
  }

  /// Another cluster answers at the same addresses.
  func replace() {
    cut()
    store = V2Store()
    clusterID = ClusterID(2)
  }

  /// What the mirror replies to a quorum read. Nil if it passes the read on.
  func read(_ path: String, recursive: Bool = false) -> String? {
    var request = V2Request(method: "GET", path: path)
    request.quorum = true
    switch mirror.access(to: request, now: now) {
    case .passOn: return nil
    case .now: break
    case .afterConfirmation:
      let reader = Reader()
      mirror.wait(reader, now: now)
      run()
      if reader.outcome == nil { advance(Limits.Mirror.confirmationInterval) }
      if reader.outcome == nil { advance(Limits.Mirror.eventWaitTime + .milliseconds(1)) }
      if reader.outcome == .passOn { return nil }
    }
    return Self.reply(mirror.tree, path, recursive)
  }

  func memberReads(_ path: String, recursive: Bool = false) -> String { Self.reply(store, path, recursive) }

  private static func reply(_ store: V2Store, _ path: String, _ recursive: Bool) -> String {
    store.unixNow = 1_000_000_000_000_000_000
    do throws(V2Error) {
      let event = try store.get(path, recursive: recursive)
      return "\(event.etcdIndex) \(String(utf8: event.clientLine()))"
    } catch { return String(utf8: error.forClient.json) }
  }
}

@Suite struct V2MirrorTests {
  private static let expiry: Int64 = 2_000_000_000_123_456_789

  @Test(arguments: 1...30)
  func `the mirror replies with the bytes of a member`(seed: UInt64) {
    let cluster = V2Cluster()
    var random = SeededRandom(seed: seed)
    var answered = 0
    for _ in 0..<300 {
      let names = ["a", "b", "c", "d"]
      var path = "/1" + (0..<1 + random.below(3)).map { _ in "/" + names[Int(random.below(4))] }.joined()
      if random.below(20) == 0 { path += "/_hidden" }
      let lifetime = V2Lifetime(expiry: random.below(3) == 0 ? Self.expiry : nil)
      let store = cluster.store
      switch random.below(12) {
      case 0...3: _ = try? store.set(path, value: "v\(random.below(9))", lifetime: lifetime)
      case 4: _ = try? store.set(path, isDirectory: true, lifetime: lifetime)
      case 5: _ = try? store.create(path, value: "<&>", unique: true)
      case 6: _ = try? store.update(path, value: "u", lifetime: lifetime)
      case 7:
        _ = try? store.compareAndSwap(
          path, previousValue: "v1", previousIndex: 0, value: "", lifetime: lifetime)
      case 8: _ = try? store.delete(path, isDirectory: true, recursive: true)
      case 9: store.deleteExpired(cutoff: Self.expiry)
      case 10: cluster.cut()
      default: cluster.advance(.seconds(2))
      }
      for path in ["/1", "/1/a", path] {
        guard let reply = cluster.read(path, recursive: true) else { continue }
        answered += 1
        #expect(reply == cluster.memberReads(path, recursive: true), "seed \(seed), \(path)")
      }
    }
    #expect(answered > 50, "\(answered)")
  }

  @Test func `a change without an event is noticed`() throws {
    let cluster = V2Cluster()
    _ = try cluster.store.set("/1/a", value: "1", lifetime: V2Lifetime(expiry: Self.expiry))
    cluster.run()
    #expect(cluster.read("/1/a") == cluster.memberReads("/1/a") && cluster.loads == 1)
    _ = try cluster.store.update("/1/a", lifetime: V2Lifetime(expiry: Self.expiry + 1, isRefresh: true))
    #expect(cluster.read("/1/a") == nil)
    cluster.advance(Limits.Mirror.treeInterval)
    #expect(cluster.read("/1/a") == cluster.memberReads("/1/a") && cluster.loads == 2)
  }

  @Test(arguments: [false, true])
  func `watchers end if a load has shown a deletion whose event is lost`(isCut: Bool) throws {
    let cluster = V2Cluster()
    for key in ["/1/a", "/1/b"] { _ = try cluster.store.set(key, value: "1") }
    cluster.run()
    _ = try cluster.mirror.tree.watch("/1/a", recursive: false, stream: false, since: 0)
    cluster.isSilent = true
    _ = try cluster.store.delete("/1/a", isDirectory: false, recursive: false)
    #expect(cluster.read("/1/a") == nil)
    cluster.advance(Limits.Mirror.treeInterval)
    if isCut { cluster.cut() }
    for _ in 0..<5 { cluster.advance(.seconds(1)) }
    #expect(cluster.watches == 2 && cluster.mirror.tree.nextNotifications().count == 1)
  }

  @Test func `a read waits for an index that the proxy has already served`() throws {
    let cluster = V2Cluster()
    cluster.run()
    let request = V2Request(method: "GET", path: "/1/a")
    #expect(
      cluster.mirror.access(to: request, served: cluster.store.index, now: cluster.now) == .now(isOld: false))
    _ = try cluster.store.set("/1/a", value: "1")
    #expect(
      cluster.mirror.access(to: request, served: cluster.store.index, now: cluster.now)
        == .afterConfirmation(revision: 0))
  }

  @Test func `hidden keys and other trees are not the mirror's`() {
    let cluster = V2Cluster()
    cluster.run()
    for path in ["/1/_a", "/1/a/_b/c", "/2/users", "/0/members", "/"] {
      #expect(cluster.read(path) == nil, "\(path)")
    }
    #expect(cluster.read("/1/a") != nil)
  }

  @Test func `watchers get the events of a member`() throws {
    let cluster = V2Cluster()
    _ = try cluster.store.set("/1/a/b", value: "0")
    cluster.run()
    let paths = ["/1", "/1/a", "/1/a/b"]
    let (member, mirror) = (cluster.store, cluster.mirror.tree)
    let pairs = try paths.map { path in
      (
        try member.watch(path, recursive: path == "/1", stream: true, since: 0).watcher,
        try mirror.watch(path, recursive: path == "/1", stream: true, since: 0).watcher
      )
    }
    var heard: [Int: [String]] = [:]
    _ = try member.set("/1/a/b", value: "1")
    _ = try member.set("/1/a/_hidden", value: "1")
    _ = try member.set("/1/c", value: "2")
    _ = try member.delete("/1/a", recursive: true)
    for notice in member.nextNotifications() {
      heard[notice.watcher, default: []].append(String(utf8: notice.event.clientLine()))
      if let event = V2Event(clientLine: notice.event.clientLine()), notice.watcher == pairs[0].0 {
        _ = mirror.follow(event)
      }
    }
    var mirrored: [Int: [String]] = [:]
    for notice in mirror.nextNotifications() {
      mirrored[notice.watcher, default: []].append(String(utf8: notice.event.clientLine()))
    }
    for (one, other) in pairs {
      #expect(one.flatMap { heard[$0] } == other.flatMap { mirrored[$0] })
    }
    #expect(pairs[0].0.flatMap { heard[$0]?.count } == 3)
  }

  @Test func `a watcher ends if a cut may have hidden events`() throws {
    let cluster = V2Cluster()
    _ = try cluster.store.set("/1/a", value: "0")
    cluster.run()
    let watcher = try cluster.mirror.tree.watch("/1/a", recursive: false, stream: true, since: 0).watcher
    cluster.cut()
    cluster.advance(Limits.Mirror.treePause)
    #expect(!cluster.mirror.tree.hasNotifications)
    cluster.cut()
    _ = try cluster.store.set("/1/a", value: "1")
    cluster.advance(Limits.Mirror.treePause)
    let notices = cluster.mirror.tree.nextNotifications()
    #expect(notices.map(\.watcher) == [watcher] && notices.allSatisfy { $0.isLast && $0.isMissed })
    // A client that goes on at its next index needs what only members remember.
    var request = V2Request(method: "GET", path: "/1/a")
    (request.wait, request.since) = (true, cluster.store.index)
    #expect(cluster.mirror.access(to: request, now: cluster.now) == .passOn)
    request.since += 1
    #expect(cluster.mirror.access(to: request, now: cluster.now) != .passOn)
  }

  @Test func `a silent watch is replaced`() throws {
    let cluster = V2Cluster()
    cluster.run()
    cluster.isSilent = true
    _ = try cluster.store.set("/1/a", value: "1")
    #expect(cluster.read("/1/a") == nil)
    cluster.advance(Limits.Mirror.treeInterval)
    #expect(cluster.read("/1/a") == cluster.memberReads("/1/a") && cluster.watches == 1)
    cluster.advance(Limits.Mirror.silentWatchTime + .seconds(1))
    #expect(cluster.watches == 2)
  }

  @Test func `a late event makes the mirror current without a load`() throws {
    let cluster = V2Cluster()
    cluster.run()
    cluster.isSilent = true
    _ = try cluster.store.set("/1/a", value: "1")
    #expect(cluster.read("/1/a") == nil)
    cluster.isSilent = false
    cluster.run()
    #expect(cluster.read("/1/a") == cluster.memberReads("/1/a") && cluster.loads == 1)
  }

  @Test func `many reads share one confirmation`() throws {
    let cluster = V2Cluster()
    cluster.run()
    let before = cluster.confirmations
    let readers = (0..<100).map { _ in Reader() }
    for reader in readers { cluster.mirror.wait(reader, now: cluster.now) }
    cluster.run()
    cluster.advance(Limits.Mirror.confirmationInterval)
    #expect(readers.allSatisfy { $0.outcome == .current })
    #expect(cluster.confirmations - before <= 2)
  }

  @Test(arguments: [true, false])
  func `an outage is bridged as configured`(isAllowed: Bool) throws {
    let cluster = V2Cluster { $0.outageStaleness = isAllowed ? .seconds(60) : .zero }
    _ = try cluster.store.set("/1/a", value: "1")
    cluster.run()
    cluster.isAway = true
    cluster.cut()
    cluster.run()
    var plain = V2Request(method: "GET", path: "/1/a")
    var quorum = plain
    quorum.quorum = true
    #expect(cluster.mirror.access(to: plain, isOutage: true, now: cluster.now) == .now(isOld: true))
    #expect(
      cluster.mirror.access(to: quorum, isOutage: true, now: cluster.now)
        == (isAllowed ? .now(isOld: true) : .passOn))
    cluster.advance(.seconds(59))
    #expect(
      cluster.mirror.access(to: plain, isOutage: true, now: cluster.now)
        == (isAllowed ? .now(isOld: true) : .passOn))
    cluster.advance(.seconds(2))
    #expect(cluster.mirror.access(to: plain, isOutage: true, now: cluster.now) == .passOn)
    cluster.isAway = false
    cluster.advance(.seconds(1))
    plain.quorum = true
    #expect(cluster.mirror.access(to: plain, now: cluster.now) == .afterConfirmation(revision: 0))
    #expect(cluster.read("/1/a") == cluster.memberReads("/1/a"))
  }

  @Test func `another cluster is not mixed with the first`() throws {
    let cluster = V2Cluster()
    for _ in 0..<5 { _ = try cluster.store.set("/1/old", value: "1") }
    cluster.run()
    cluster.replace()
    _ = try cluster.store.set("/1/new", value: "1")
    for _ in 0..<3 { cluster.advance(.seconds(1)) }
    #expect(cluster.read("/1", recursive: true) == cluster.memberReads("/1", recursive: true))
  }
}
