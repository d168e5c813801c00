import EtcdBase
import Testing

@testable import EtcdV2Tree

@Suite struct V2WatchTests {
  private let store = V2Store()

  private func told() -> [String] {
    store.nextNotifications().map {
      "\($0.watcher):\($0.event.action) \($0.event.node.key)\($0.isLast ? " last" : "")"
    }
  }

  private func watch(_ path: String, recursive: Bool = false, stream: Bool = false, since: UInt64 = 0) throws
    -> Int
  {
    try #require(try store.watch(path, recursive: recursive, stream: stream, since: since).watcher)
  }

  @Test func `a long poll gets one event and a stream goes on`() throws {
    let poll = try watch("/1/a")
    let stream = try watch("/1/a", stream: true)
    _ = try store.set("/1/a", value: "x")
    #expect(told() == ["\(poll):set /1/a last", "\(stream):set /1/a"])
    _ = try store.delete("/1/a")
    #expect(told() == ["\(stream):delete /1/a"])
    #expect(store.watcherCount == 1)
    store.removeWatcher(stream)
    store.removeWatcher(stream)
    #expect(store.watcherCount == 0 && store.watchersByPath.isEmpty)
  }

  @Test func `recursive watchers see what is below except hidden keys`() throws {
    _ = try watch("/1/d")
    let all = try watch("/1/d", recursive: true, stream: true)
    let hidden = try watch("/1/d/_h", recursive: true, stream: true)
    _ = try store.set("/1/d/x", value: "x")
    _ = try store.set("/1/d/_h/y", value: "x")
    #expect(told() == ["\(all):set /1/d/x", "\(hidden):set /1/d/_h/y"])
  }

  @Test func `removing a directory reaches watchers below it`() throws {
    _ = try store.set("/1/d/a/b", value: "x")
    let below = try watch("/1/d/a/b")
    let absent = try watch("/1/d/zz")
    let above = try watch("/1", recursive: true, stream: true)
    _ = try store.delete("/1/d", recursive: true)
    #expect(told() == ["\(below):delete /1/d last", "\(above):delete /1/d"])
    #expect(store.watchers.contains(absent))
  }

  @Test func `of a removed directory the watchers of its children hear first, in order`() throws {
    for path in ["/1/d/b/x", "/1/d/b-c", "/1/d/a/y"] { _ = try store.set(path, value: "x") }
    let paths = ["/1/d", "/1/d/b", "/1/d/b-c", "/1/d/b/x", "/1/d/a/y", "/1/d/a", "/1/e"]
    let watchers = try paths.map { try watch($0) }
    _ = try store.delete("/1/d", recursive: true)
    #expect(told() == [4, 5, 3, 1, 2, 0].map { "\(watchers[$0]):delete /1/d last" })
  }

  @Test func `a removed directory is walked only if a key below it is watched`() throws {
    for number in 0..<20 { for name in ["a", "ab"] { _ = try store.set("/1/\(name)/\(number)", value: "x") } }
    let below = try watch("/1/ab/7")
    _ = try store.delete("/1/a", recursive: true)
    #expect(!store.hasNotifications)
    _ = try store.delete("/1/ab", recursive: true)
    #expect(told() == ["\(below):delete /1/ab last"])
  }

  @Test func `a write below a path queues nothing unless a watcher of it is recursive`() throws {
    _ = try watch("/1/d")
    store.removeWatcher(try watch("/1/d", recursive: true))
    _ = try store.set("/1/d/a", value: "x")
    #expect(!store.hasNotifications)
  }

  @Test func `an event below a path visits only its recursive watchers`() throws {
    let plain = try (0..<50).map { _ in try watch("/1/d") }
    let streams = try (0..<3).map { _ in try watch("/1/d", recursive: true, stream: true) }
    store.removeWatcher(streams[2])
    _ = try store.set("/1/d/a", value: "x")
    #expect(store.nextNotifications(limit: 5).map(\.watcher) == [streams[0], streams[1]])
    #expect(!store.hasNotifications)
    _ = try store.update("/1/d")
    _ = try watch("/1/d", recursive: true)
    #expect(store.nextNotifications().map(\.watcher) == [streams[0], streams[1]] + plain)
  }

  @Test func `expiry is an event too`() throws {
    let poll = try watch("/1/a")
    store.unixNow = 1_800_000_000_000_000_000
    _ = try store.create("/1", value: "ignored", unique: true)
    _ = try store.set("/1/a", value: "x", lifetime: V2Lifetime(expiry: store.unixNow))
    let next = try watch("/1/a")
    store.deleteExpired(cutoff: store.unixNow)
    #expect(told() == ["\(poll):set /1/a last", "\(next):expire /1/a last"])
  }

  @Test func `a refresh is not announced`() throws {
    let end = V2Lifetime(expiry: 2_000_000_000_000_000_000, isRefresh: true)
    _ = try store.set("/1/a", value: "x")
    _ = try watch("/1/a")
    let refreshed = try store.update("/1/a", lifetime: end)
    #expect(refreshed.isRefresh && refreshed.node.value == "x")
    #expect(told().isEmpty)
    #expect(throws: V2Error.self) { try store.set("/1/none", lifetime: end) }
    let past = try store.watch("/1/a", recursive: false, stream: false, since: 2)
    #expect(past.past.isEmpty && past.watcher != nil)
  }

  @Test func `the past is answered from history and a stream gets all of it`() throws {
    for value in ["1", "2", "3"] { _ = try store.set("/1/a", value: value) }
    let poll = try store.watch("/1/a", recursive: false, stream: false, since: 2)
    #expect(poll.watcher == nil && poll.past.map(\.node.value) == ["2"] && poll.startIndex == 3)
    let stream = try store.watch("/1", recursive: true, stream: true, since: 2)
    #expect(stream.past.map(\.node.value) == ["2", "3"] && stream.watcher != nil)
    _ = try store.delete("/1/a")
    #expect(told().count == 1)
  }

  @Test func `history keeps a thousand events also over a snapshot`() throws {
    for value in 1...1_005 { _ = try store.set("/1/a", value: "\(value)") }
    func cause(_ store: V2Store) -> V2Error? {
      do throws(V2Error) {
        _ = try store.watch("/1/a", recursive: false, stream: false, since: 5)
        return nil
      } catch {
        return error
      }
    }
    let expected = V2Error(
      .eventIndexCleared, cause: "the requested history has been cleared [6/5]", index: 1_005)
    #expect(cause(store) == expected)
    #expect(try store.watch("/1/a", recursive: false, stream: false, since: 6).past.first?.node.value == "6")
    let other = V2Store()
    try other.recover(store.save())
    #expect(cause(other) == expected)
    #expect(other.save() == store.save())
  }

  @Test func `a watcher gets no event that was queued before it began`() throws {
    let poll = try watch("/1/a")
    _ = try store.set("/1/a", value: "x")
    store.breakHistory()
    store.removeWatcher(poll)
    #expect(try watch("/1/a", since: 1) == poll)
    #expect(told().isEmpty && store.watcherCount == 1)
  }

  @Test func `a write visits no watcher, and watchers may leave between the steps of a delivery`() throws {
    let all = try (0..<6).map { _ in try watch("/1/a") }
    _ = try store.set("/1/a", value: "x")
    #expect(store.watcherCount == 6)
    #expect(store.nextNotifications(limit: 2).map(\.watcher) == [all[0], all[1]])
    for leaver in [2, 3, 5] { store.removeWatcher(all[leaver]) }
    _ = try watch("/1/a")
    #expect(told() == ["\(all[4]):set /1/a last"] && store.watcherCount == 1)
  }

  @Test func `watchers of one path leave in any order`() throws {
    let all = try (0..<5).map { _ in try watch("/1/a", stream: true) }
    for leaver in [2, 0, 4] { store.removeWatcher(all[leaver]) }
    _ = try store.set("/1/a", value: "x")
    #expect(told() == ["\(all[1]):set /1/a", "\(all[3]):set /1/a"])
    store.removeWatcher(all[3])
    store.removeWatcher(all[1])
    #expect(store.watchersByPath.isEmpty && store.watcherCount == 0)
  }

  @Test func `notifications are taken in pieces, and a burst ends no stream`() throws {
    _ = try watch("/1", recursive: true, stream: true)
    for number in 0..<(Limits.V2.unreadEvents * 5) { _ = try store.set("/1/a", value: "\(number)") }
    let first = store.nextNotifications(limit: 3)
    #expect(first.map(\.event.node.value) == ["0", "1", "2"] && store.hasNotifications)
    let rest = store.nextNotifications()
    #expect(rest.count == Limits.V2.unreadEvents * 5 - 3 && rest.allSatisfy { !$0.isLast })
    #expect(!store.hasNotifications && store.watcherCount == 1)
  }

  @Test func `streams whose events cannot be delivered in time end without a gap, and others go on`() throws {
    let quiet = try watch("/1/quiet", stream: true)
    for _ in 0..<2_000 { _ = try watch("/1/a", stream: true) }
    _ = try store.set("/1/quiet", value: "x")
    for number in 0...(Limits.V2.owedDeliveries / 2_000) { _ = try store.set("/1/a", value: "\(number)") }
    let all = store.nextNotifications()
    #expect(all.count == 2_001 && all.dropFirst().allSatisfy { $0.isLast && $0.event.node.value == "0" })
    #expect(store.watchers.indices == [quiet])
  }

  @Test func `watchers hear what a snapshot tells of the time between, or end`() throws {
    let ahead = V2Store()
    for number in 0..<3 {
      _ = try store.set("/1/d/k\(number)", value: "x")
      _ = try ahead.set("/1/d/k\(number)", value: "x")
    }
    let below = try watch("/1/d/k1")
    let above = try watch("/1", recursive: true, stream: true)
    _ = try ahead.set("/1/e", value: "y")
    _ = try ahead.delete("/1/d", recursive: true)
    try store.recover(ahead.save())
    #expect(told() == ["\(above):set /1/e", "\(above):delete /1/d", "\(below):delete /1/d last"])
    for number in 0..<(Limits.V2.historyEvents + 5) { _ = try ahead.set("/1/f", value: "\(number)") }
    try store.recover(ahead.save())
    #expect(store.nextNotifications().map(\.isMissed) == [true])
    #expect(store.watcherCount == 0 && store.watchersByPath.isEmpty)
  }
}
