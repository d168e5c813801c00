import EtcdBase
import EtcdWire
import Testing

@testable import EtcdWatchers

@Suite struct WatchHubTests {
  private let start = Instant(nanoseconds: 0)

  @Test func `watch IDs count from zero and requested ones are honoured`() throws {
    let world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    func create(_ id: Int64 = 0) throws -> Int64 {
      try world.hub.create(on: stream, key: [97], rangeEnd: [], startRevision: 0, requestedID: id)
    }
    #expect(try create() == 0)
    #expect(try create(1) == 1)
    #expect(try create() == 2)
    #expect(throws: WatchRefusal.duplicateID) { try create(1) }
    #expect(WatchRefusal.duplicateID.reason == "mvcc: duplicate watch ID provided on the WatchStream")
    #expect(world.hub.cancel(1, on: stream))
    #expect(!world.hub.cancel(1, on: stream))
    #expect(try create(1) == 1)
  }

  @Test func `a stream of many watchers closes in slices and hears nothing more`() throws {
    var world = WatchWorld()
    world.hub.slice.removals = 4
    let crowded = world.hub.openStream(now: start)
    for n in 0..<10 {
      _ = try world.hub.create(
        on: crowded, key: "a".bytes, rangeEnd: [], startRevision: n < 5 ? 1 : 0, options: .progressNotify)
    }
    world.hub.requestProgress(on: crowded, into: &world.output)
    world.hub.closeStream(crowded)
    #expect(world.hub.counters.streams == 0 && world.hub.counters.watchers == 6 && world.hub.hasCatchingUp)
    // Its number is not free yet. Changes, compactions and time do not affect its remaining watchers.
    let other = world.hub.openStream(now: start)
    #expect(other.index != crowded.index)
    world.put("a")
    world.put("a")
    world.hub.compacted(to: world.hub.revision)
    world.hub.tick(now: start + .seconds(10_000), into: &world.output)
    world.hub.catchUp(from: world.history, into: &world.output)
    #expect(world.hub.counters.watchers == 2)
    world.catchUpFully()
    #expect(
      world.hub.counters.watchers == 0 && world.hub.counters.slowWatchers == 0 && !world.hub.hasCatchingUp)
    #expect(world.received.isEmpty && world.progress.isEmpty && world.cancelledAt.isEmpty)
    #expect(world.hub.openStream(now: start).index == crowded.index)
  }

  @Test func `beyond the bytes of a turn, watchers get their events from history`() throws {
    var world = WatchWorld()
    world.hub.slice.bytesPerTurn = 15 * (Limits.Watch.eventOverheadBytes + 10)
    let stream = world.hub.openStream(now: start)
    for _ in 0..<10 { _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 0) }
    for _ in 0..<3 {
      world.write([("a", false)], publish: false)
      world.hub.publish(Array(world.history.changes.suffix(1)), into: &world.output)
    }
    #expect(world.output.deliveries.count == 15 && world.hub.counters.slowWatchers == 10)
    world.take()
    world.catchUpFully()
    #expect(world.received.count == 10 && world.received.values.allSatisfy { $0.map(\.main) == [2, 3, 4] })
  }

  @Test func `very many watchers of a stream take turns for their progress, each once an interval`() throws {
    var world = WatchWorld(interval: .seconds(30))
    world.hub.slice.progress = 4
    let stream = world.hub.openStream(now: start)
    for _ in 0..<9 {
      _ = try world.hub.create(
        on: stream, key: "a".bytes, rangeEnd: [], startRevision: 0, options: .progressNotify)
    }
    for second in 1...59 as ClosedRange<Int64> {
      world.hub.tick(now: start + .seconds(second), into: &world.output)
      #expect(world.output.deliveries.count <= 3)
      world.take()
    }
    #expect(world.progress.map(\.id).sorted() == Array(0..<9))
  }

  @Test func `empty and reversed ranges are refused`() {
    let world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    for end in ["a", "b"] {
      #expect(throws: WatchRefusal.emptyRange) {
        try world.hub.create(on: stream, key: "b".bytes, rangeEnd: end.bytes, startRevision: 0)
      }
    }
    #expect(WatchRefusal.emptyRange.reason == "mvcc: watcher range is empty")
    #expect(throws: WatchRefusal.negativeStart) {
      try world.hub.create(on: stream, key: "b".bytes, rangeEnd: [], startRevision: -1)
    }
    #expect(world.hub.counters.watchers == 0)
  }

  @Test func `an empty key with zero end watches everything`() throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: [], rangeEnd: [0], startRevision: 0)
    world.put("a", "\0", "zz")
    #expect(world.received["0/0"]?.map(\.sub) == [0, 1, 2])
  }

  @Test func `a change for many watchers is told to the first at once and to all once`() throws {
    var world = WatchWorld()
    world.hub.slice.watchers = 3
    let stream = world.hub.openStream(now: start)
    for _ in 0..<10 {
      _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: "c".bytes, startRevision: 0)
    }
    world.put("a", "b")
    #expect(world.received.count == 3 && world.hub.counters.slowWatchers == 7)
    world.put("a")
    world.catchUpFully()
    world.put("b")
    world.catchUpFully()
    #expect(world.received.count == 10 && world.hub.counters.slowWatchers == 0)
    for revisions in world.received.values { #expect(revisions.map(\.main) == [2, 2, 3, 4]) }
  }

  @Test func `a watch in the past replays history and goes on without gap`() throws {
    var world = WatchWorld()
    for _ in 0..<5 { world.put("a") }
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 3)
    #expect(world.hub.counters.slowWatchers == 1)
    world.put("a")
    #expect(world.received["0/0"] == nil)
    world.catchUpFully()
    world.put("a")
    #expect(world.received["0/0"]?.map(\.main) == [3, 4, 5, 6, 7, 8])
    #expect(world.hub.counters.slowWatchers == 0)
    #expect(world.hub.counters.events == 6 && world.hub.counters.pendingEvents == 6)
  }

  @Test func `a watch of the future sees nothing earlier, not even after a restore`() throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 6)
    world.put("a")
    world.write([("a", false)], publish: false)
    world.write([("a", false)], publish: false)
    world.hub.restored(revision: 4, compactedRevision: 0)
    world.catchUpFully()
    for _ in 0..<3 { world.put("a") }
    #expect(world.received["0/0"]?.map(\.main) == [6, 7])
  }

  @Test func `after a restore a synced watcher gets what it missed and nothing twice`() throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 0)
    world.put("a")
    world.write([("a", false)], publish: false)
    world.write([("b", false)], publish: false)
    world.hub.restored(revision: 4, compactedRevision: 1)
    world.catchUpFully()
    world.put("a")
    #expect(world.received["0/0"]?.map(\.main) == [2, 3, 5])
  }

  @Test func `a compacted start is cancelled with the compact revision and revision zero`() throws {
    var world = WatchWorld()
    for _ in 0..<5 { world.put("a") }
    world.hub.compacted(to: 4)
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 3)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 4)
    world.hub.catchUp(from: world.history, into: &world.output)
    #expect(world.output.deliveries.first?.kind == .compacted(4))
    #expect(world.output.deliveries.first?.revision == 0)
    world.take()
    #expect(world.cancelledAt == ["0/0": 4])
    #expect(world.received["0/1"]?.map(\.main) == [4, 5, 6])
    #expect(!world.hub.cancel(0, on: stream))
  }

  @Test func `a compaction overtaking a watcher that is behind cancels it`() throws {
    var world = WatchWorld()
    world.hub.slice.rows = 2
    for _ in 0..<10 { world.put("a") }
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 2)
    world.catchUp()
    world.hub.compacted(to: 8)
    world.history.compacted = 8
    world.catchUpFully()
    #expect(world.received["0/0"]?.map(\.main) == [2, 3])
    #expect(world.cancelledAt["0/0"] == 8)
  }

  @Test func `all changes of a revision come together even in small slices`() throws {
    var world = WatchWorld()
    world.hub.slice.rows = 1
    for _ in 0..<3 { world.put("a", "b", "c") }
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: [], rangeEnd: [0], startRevision: 2)
    for _ in 0..<2 { world.hub.catchUp(from: world.history, into: &world.output) }
    #expect(world.output.isEmpty, "the scan stops inside the revision")
    world.hub.catchUp(from: world.history, into: &world.output)
    #expect(world.output.deliveries.map(world.output.eventCount) == [3])
    #expect(world.output.deliveries[0].revision == 2, "the header is not ahead of the revisions still to come")
    world.take()
    world.catchUpFully()
    #expect(world.received["0/0"]?.count == 9)
  }

  @Test func `filters hold back puts or deletes`() throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    for options in [WatchOptions.noPuts, .noDeletes, [.noPuts, .noDeletes]] {
      _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 0, options: options)
    }
    world.write([("a", isDelete: false)])
    world.write([("a", isDelete: true)])
    #expect(world.received["0/0"]?.map(\.main) == [3])
    #expect(world.received["0/1"]?.map(\.main) == [2])
    #expect(world.received["0/2"] == nil)
  }

  @Test func `a full stream is not queued for and holds up nobody else`() throws {
    var world = WatchWorld()
    let slow = world.hub.openStream(now: start)
    let quick = world.hub.openStream(now: start)
    for stream in [slow, quick] {
      _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 0)
    }
    world.hub.setPaused(slow, true)
    for _ in 0..<4 { world.put("a") }
    #expect(world.received["0/0"] == nil)
    #expect(world.received["1/0"]?.count == 4)
    #expect(!world.hub.hasCatchingUp, "a paused stream asks for no work")
    world.hub.setPaused(slow, false)
    world.catchUpFully()
    #expect(world.received["0/0"]?.map(\.main) == [2, 3, 4, 5])
  }

  @Test func `a stream that fills in the middle of a replay stops there`() throws {
    var world = WatchWorld()
    world.hub.slice.rows = 2
    for _ in 0..<6 { world.put("a") }
    let stream = world.hub.openStream(now: start)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 2)
    world.catchUp()
    world.hub.setPaused(stream, true)
    world.catchUpFully()
    #expect(world.received["0/0"]?.map(\.main) == [2, 3])
    world.hub.setPaused(stream, false)
    world.catchUpFully()
    #expect(world.received["0/0"]?.map(\.main) == [2, 3, 4, 5, 6, 7])
  }

  @Test func `many watchers behind are served by one scan, a thousand at a time`() throws {
    var world = WatchWorld()
    for n in 0..<100 { world.put(n == 50 ? "a" : "k\(n)") }
    let stream = world.hub.openStream(now: start)
    for n in 0..<5_000 {
      _ = try world.hub.create(
        on: stream, key: (n < 2_500 ? "a" : "k\(n - 2_500)").bytes, rangeEnd: [], startRevision: 2)
    }
    while world.hub.hasCatchingUp {
      world.hub.catchUp(from: world.history, into: &world.output)
      #expect(world.output.deliveries.count <= Limits.Watch.watchersPerChange)
      world.take()
    }
    #expect(world.history.scannedRows == 100)
    #expect(world.received.count == 2_599 && world.received.values.allSatisfy { $0.count == 1 })
  }

  @Test func `a batch that never reaches the newest revision lets other watchers in`() throws {
    var world = WatchWorld()
    world.hub.slice.watchers = 1
    world.put("a")
    let stream = world.hub.openStream(now: start)
    for _ in 0..<3 { _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 2) }
    for round in 0..<30 {
      if round == 5 { _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 2) }
      world.put("a")
      world.catchUp()
    }
    #expect(world.received["0/3"]?.first?.main == 2)
  }

  @Test func `many changes for many watchers are left to history`() throws {
    var world = WatchWorld()
    world.hub.slice.matches = 5
    let stream = world.hub.openStream(now: start)
    for key in ["a", "a", "a", "x"] {
      _ = try world.hub.create(on: stream, key: key.bytes, rangeEnd: "z".bytes, startRevision: 0)
    }
    world.put("c", "b", "d")
    #expect(world.received.isEmpty && world.hub.counters.slowWatchers == 3)
    world.catchUpFully()
    #expect(world.received.mapValues(\.count) == ["0/0": 3, "0/1": 3, "0/2": 3])
  }

  @Test func `watchers of a revision that is not complete wait for it, and others go on`() throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    for (key, end) in [("c", ""), ("a", "c\0"), ("a", "b"), ("e", "")] {
      _ = try world.hub.create(on: stream, key: key.bytes, rangeEnd: end.bytes, startRevision: 0)
    }
    world.hub.leaveToHistory(Key("b")...Key("d"))
    world.write([("b", true), ("c", true), ("d", true)], publish: false)
    world.history.incomplete = 2
    world.put("a", "c", "e")
    for _ in 0..<3 { world.catchUp() }
    #expect(world.received.keys.sorted() == ["0/2", "0/3"])
    world.history.incomplete = nil
    world.catchUpFully()
    #expect(
      world.received["0/0"]?.map(\.main) == [2, 3] && world.received["0/1"]?.map(\.main) == [2, 2, 3, 3])
  }

  @Test func `only watchers whose own response is too large are cancelled`() throws {
    var world = WatchWorld()
    world.hub.slice.responseBytes = 40
    world.put("a", "b", "c", "d", "e", "f")
    let stream = world.hub.openStream(now: start)
    for (key, end) in [("a", "z"), ("a", "d"), ("b", "e"), ("f", "")] {
      _ = try world.hub.create(on: stream, key: key.bytes, rangeEnd: end.bytes, startRevision: 2)
    }
    world.catchUpFully()
    #expect(world.cancelledAt == ["0/0": -1])
    #expect(world.received.mapValues(\.count) == ["0/1": 3, "0/2": 3, "0/3": 1])
  }

  @Test func `a compacted previous pair cancels only the watchers that need it`() throws {
    var world = WatchWorld()
    for _ in 0..<3 { world.put("a") }
    world.history.pairsCompacted = 2
    let stream = world.hub.openStream(now: start)
    for (revision, options) in [(2, .previousPair), (3, .previousPair), (2, [])] as [(Int64, WatchOptions)] {
      _ = try world.hub.create(
        on: stream, key: "a".bytes, rangeEnd: [], startRevision: revision, options: options)
    }
    world.catchUpFully()
    #expect(world.cancelledAt == ["0/0": 3] && world.received.mapValues(\.count) == ["0/1": 2, "0/2": 3])
  }

  @Test(arguments: [60, 100, 10_000])
  func `events from history are sent as they would have been at once`(limit: Int) throws {
    var world = WatchWorld()
    let stream = world.hub.openStream(now: start)
    let options: WatchOptions = [.previousPair, .fragment]
    func messages() -> [Bytes] {
      defer { world.output.removeAll() }
      return world.output.deliveries.flatMap { delivery in
        let encoding = WatchEncoding(
          delivery, of: world.output, header: ResponseHeader(), previous: world.history.previousRecord)
        return encoding.messages(limit: limit).map(encoding.encoded)
      }
    }
    _ = try world.hub.create(
      on: stream, key: [], rangeEnd: [0], startRevision: 0, options: options, requestedID: 1)
    world.write((0..<9).map { (String(repeating: "k", count: 1 + $0 * 20), $0 % 2 == 0) }, publish: false)
    world.hub.publish(world.history.changes, into: &world.output)
    let atOnce = messages()
    #expect(world.hub.cancel(1, on: stream))
    _ = try world.hub.create(
      on: stream, key: [], rangeEnd: [0], startRevision: 2, options: options, requestedID: 1)
    world.hub.catchUp(from: world.history, into: &world.output)
    #expect(messages() == atOnce && (atOnce.count > 1) == (limit < 10_000))
  }

  @Test func `a progress request waits for watchers that are behind`() throws {
    var world = WatchWorld()
    for _ in 0..<3 { world.put("a") }
    let stream = world.hub.openStream(now: start)
    world.hub.requestProgress(on: stream, into: &world.output)
    #expect(world.output.isEmpty, "a stream without watchers has no progress")
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 2)
    world.hub.requestProgress(on: stream, into: &world.output)
    world.take()
    #expect(world.progress.isEmpty)
    world.hub.catchUp(from: world.history, into: &world.output)
    #expect(world.output.deliveries.map(\.kind) == [.history(0), .progress])
    world.take()
    #expect(world.progress.map(\.id) == [-1] && world.progress.last?.revision == 4)
    _ = try world.hub.create(on: stream, key: "a".bytes, rangeEnd: [], startRevision: 40)
    world.hub.requestProgress(on: stream, into: &world.output)
    #expect(world.output.isEmpty, "no progress speaks for a watcher of the future")
  }

  @Test func `progress is reported to quiet synced watchers once per interval`() throws {
    var world = WatchWorld(interval: .seconds(10))
    let stream = world.hub.openStream(now: start)
    for options in [WatchOptions.progressNotify, [], .progressNotify] {
      let key = world.hub.watcherCount(of: stream) == 2 ? "busy" : "idle"
      _ = try world.hub.create(on: stream, key: key.bytes, rangeEnd: [], startRevision: 0, options: options)
    }
    world.put("busy")
    func tick(_ seconds: Int64) {
      world.hub.tick(now: start + .seconds(seconds), into: &world.output)
      world.take()
    }
    tick(9)
    #expect(world.progress.isEmpty)
    tick(11)
    #expect(world.progress.map(\.id) == [0] && world.progress[0].revision == 2)
    tick(12)
    #expect(world.progress.count == 1)
    tick(22)
    #expect(world.progress.map(\.id).sorted() == [0, 0, 2])
  }
}
