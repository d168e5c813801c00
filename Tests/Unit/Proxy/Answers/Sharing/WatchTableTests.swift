import EtcdBase
import EtcdStateMachine
import Testing

@testable import EtcdSharing

@Suite struct WatchTableTests {
  private let key = WatchTable.Range(keys: KeyRange("k".bytes, []), requiresLeader: false)

  /// A table with one watcher on a group that is current at revision 10.
  private func begun() -> (WatchTable, watcher: Int) {
    var table = WatchTable()
    let (id, effects) = table.add(key, start: 0, wantsProgress: false)
    #expect(effects == [.open(1, start: 0)])
    let created = table.created(1, at: 10)
    #expect(created == [.created(id, revision: 10)])
    return (table, id)
  }

  @Test func `watchers of one range share a watch, and a later one is confirmed at once`() {
    var (table, first) = begun()
    let (second, effects) = table.add(key, start: 0, wantsProgress: false)
    #expect(effects == [.created(second, revision: 10)])
    let delivered = table.events(1, at: [11, 11, 12])
    #expect(delivered == [.deliver(first, first: 0), .deliver(second, first: 0)])
    #expect(table.groupCount == 1 && table.watcherCount == 2)
    let gone = table.remove(first)
    let last = table.remove(second)
    #expect(gone == [] && last == [.close(1)])
  }

  @Test func `a watcher that joins before the watch is created waits for it`() {
    var table = WatchTable()
    let (first, _) = table.add(key, start: 0, wantsProgress: false)
    let (second, effects) = table.add(key, start: 0, wantsProgress: false)
    #expect(effects == [])
    let created = table.created(1, at: 4)
    #expect(created == [.created(first, revision: 4), .created(second, revision: 4)])
  }

  @Test func `a watcher that starts later skips earlier events`() {
    var (table, first) = begun()
    let (second, effects) = table.add(key, start: 15, wantsProgress: false)
    #expect(effects == [.created(second, revision: 10)])
    #expect(table.events(1, at: [14]) == [.deliver(first, first: 0)])
    #expect(table.events(1, at: [15, 16]) == [.deliver(first, first: 0), .deliver(second, first: 0)])
    let (third, _) = table.add(key, start: 18, wantsProgress: false)
    #expect(
      table.events(1, at: [17, 18, 19]) == [
        .deliver(first, first: 0), .deliver(second, first: 0), .deliver(third, first: 1),
      ])
  }

  @Test func `a watch of the past is separate until it has caught up`() {
    var (table, first) = begun()
    _ = table.events(1, at: [12])
    let (second, effects) = table.add(key, start: 3, wantsProgress: false)
    #expect(effects == [.open(2, start: 3)])
    #expect(table.created(2, at: 12) == [.created(second, revision: 12)])
    // A watcher that starts now must not join a watch that is still in the past.
    let old = table.events(2, at: [5, 12])
    #expect(old == [.deliver(second, first: 0)])
    #expect(table.groupCount == 2)
    // The same event comes on one watch first, then on the other.
    #expect(table.events(1, at: [13]) == [.deliver(first, first: 0)])
    #expect(table.events(2, at: [13]) == [.deliver(second, first: 0), .close(2)])
    #expect(table.events(1, at: [14]) == [.deliver(first, first: 0), .deliver(second, first: 0)])
  }

  @Test func `a watcher that is ahead receives no event twice after a merge`() {
    var (table, first) = begun()
    let (second, _) = table.add(key, start: 3, wantsProgress: false)
    _ = table.created(2, at: 10)
    #expect(table.events(2, at: [5, 11]) == [.deliver(second, first: 0), .close(2)])
    #expect(table.events(1, at: [11]) == [.deliver(first, first: 0)])
    #expect(table.events(1, at: [12]) == [.deliver(first, first: 0), .deliver(second, first: 0)])
  }

  @Test func `a paused watcher goes on where it stood`() {
    var (table, first) = begun()
    let (second, _) = table.add(key, start: 0, wantsProgress: false)
    _ = table.events(1, at: [11])
    #expect(table.pause(second) == [])
    #expect(table.events(1, at: [12, 13]) == [.deliver(first, first: 0)])
    #expect(table.resume(second) == [.open(2, start: 12)])
    // It was confirmed long ago.
    #expect(table.created(2, at: 13) == [])
    #expect(table.events(2, at: [12, 13]) == [.deliver(second, first: 0)])
    #expect(table.pause(first) == [.close(1)])
    // The other watcher's watch is unchanged.
    #expect(table.resume(first) == [])
    #expect(table.remove(first) == [])
    #expect(table.remove(second) == [.close(2)])
  }

  @Test func `after a break each watch is created again where it stood`() {
    var (table, first) = begun()
    _ = table.events(1, at: [20])
    table.lost([1])
    #expect(table.start(of: 1) == 21 && !table.hasCaughtUp(1))
    // A watcher that joins meanwhile is confirmed with the others' watch.
    let (third, joined) = table.add(key, start: 0, wantsProgress: false)
    #expect(joined == [])
    #expect(table.created(1, at: 30) == [.created(third, revision: 30)])
    #expect(table.events(1, at: [25, 31]) == [.deliver(first, first: 0), .deliver(third, first: 1)])
  }

  @Test func `a watcher that joins a lagging watch starts after the revision that its client knows`() {
    var (table, first) = begun()
    let (second, effects) = table.add(key, start: 0, now: 20, wantsProgress: false)
    #expect(effects == [.created(second, revision: 20)])
    #expect(table.ended(1, compacted: 20) == [.ended(first), .open(2, start: 21)])
  }

  @Test(arguments: [0, 12] as [Int64])
  func `a watcher that has not requested previous key-values does not end because of them`(compacted: Int64) {
    var (table, first) = begun()
    let (plain, _) = table.add(key, start: 0, wantsProgress: false, selection: [])
    #expect(table.ended(1, compacted: compacted) == [.ended(first), .open(2, start: 11)])
    #expect(table.range(of: 2)?.selection == [])
    #expect(table.ended(2, compacted: compacted) == [.ended(plain)])
  }

  @Test func `nobody joins a watch of the future whose upstream has not told its revision`() {
    var table = WatchTable()
    _ = table.add(key, start: 1_000, wantsProgress: false)
    _ = table.created(1, at: 0)
    #expect(table.add(key, start: 0, wantsProgress: false).1 == [.open(2, start: 0)])
  }

  @Test func `a lagging member does not take back the proven position of a watcher`() {
    var (table, first) = begun()
    table.advance(1, to: 30)
    table.lost([1])
    #expect(table.created(1, at: 12) == [.close(1), .open(2, start: 13)] && table.position(of: first) == 30)
  }

  @Test(arguments: [10, 11] as [Int64])
  func `a watch that is restarted without a start is kept only if no revision has passed`(revision: Int64) {
    var table = WatchTable()
    _ = table.add(key, start: 11, wantsProgress: false)
    _ = table.created(1, at: 10)
    #expect(table.restartWaiting([1], at: 10) == [.close(1), .open(2, start: 11)] && table.startsNow(2))
    #expect(table.created(2, at: revision) == (revision == 10 ? [] : [.close(2), .open(3, start: 11)]))
    #expect(table.restartWaiting([2, 3], at: 10) == [] && !table.startsNow(3))
  }

  @Test func `a watcher that moves to its client's own stream keeps its position`() {
    var (table, first) = begun()
    let (second, _) = table.add(key, start: 0, wantsProgress: false)
    table.advance(1, to: 30)
    #expect(table.move(second, to: .own(7)) == [.open(2, start: 31)])
    #expect(table.move(second, to: .any) == [.close(2)])
    #expect(table.events(1, at: [31]) == [.deliver(first, first: 0), .deliver(second, first: 0)])
  }

  @Test
  func `a watcher that has received old events continues after the revision up to which they are complete`() {
    var table = WatchTable()
    let (watcher, _) = table.add(key, start: 3, wantsProgress: false)
    _ = table.created(1, at: 50)
    #expect(table.events(1, at: [5], complete: 40) == [.deliver(watcher, first: 0)])
    #expect(table.move(watcher, to: .member) == [.close(1), .open(2, start: 41)])
  }

  @Test func `when a watch ends its watchers end too, except those that miss no event`() {
    var table = WatchTable()
    let (first, _) = table.add(key, start: 3, wantsProgress: false)
    #expect(table.ended(1, compacted: 0) == [.refused(first)])
    let (old, _) = table.add(key, start: 3, wantsProgress: false)
    _ = table.created(2, at: 50)
    let (new, _) = table.add(key, start: 40, wantsProgress: false)
    #expect(table.ended(2, compacted: 30) == [.ended(old), .open(3, start: 40)])
    #expect(table.created(3, at: 50) == [])
    #expect(table.events(3, at: [41]) == [.deliver(new, first: 0)])
  }

  @Test func `progress notices go to watchers that want them, and let watches merge`() {
    var table = WatchTable()
    let (first, _) = table.add(key, start: 0, wantsProgress: true)
    _ = table.created(1, at: 10)
    let (second, _) = table.add(key, start: 2, wantsProgress: false)
    _ = table.created(2, at: 10)
    #expect(table.progressed(2, to: 30) == [.close(2)])
    #expect(table.progressed(1, to: 30) == [.progress(first)])
    #expect(table.events(1, at: [31]) == [.deliver(first, first: 0), .deliver(second, first: 0)])
    let (_, effects) = table.add(key, start: 31, wantsProgress: false)
    #expect(effects == [.open(3, start: 31)])
  }

  @Test func `a compaction below the proven position of a quiet watch does not end it`() {
    var table = WatchTable()
    let (watcher, _) = table.add(key, start: 0, wantsProgress: false)
    _ = table.created(1, at: 10)
    table.advance(1, to: 30)
    #expect(table.position(of: watcher) == 30)
    #expect(table.ended(1, compacted: 25) == [.open(2, start: 31)])
  }

  @Test func `a progress reply that overtakes the history of a watch loses no event`() {
    var table = WatchTable()
    _ = table.add(key, start: 0, wantsProgress: false)
    _ = table.created(1, at: 10)
    let (late, _) = table.add(key, start: 2, wantsProgress: false)
    _ = table.created(2, at: 10)
    #expect(!table.wasCreated(2, before: 10))
    table.advance(2, to: 11)
    #expect(table.events(2, at: [5]) == [.deliver(late, first: 0)])
  }

  @Test func `only a group that a member has confirmed is opened anew`() {
    var table = WatchTable()
    for key in ["a", "b"] {
      _ = table.add(
        WatchTable.Range(keys: KeyRange(key.bytes, []), requiresLeader: false), start: 0, wantsProgress: false)
    }
    _ = table.created(1, at: 7)
    table.lost([1, 2])
    #expect(table.reopen([1, 2]) == [.close(1), .open(3, start: 8)])
  }
}
