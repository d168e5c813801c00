import EtcdBase

/// All watchers and their positions.
///
/// Every watcher gets each matching change once, in order, all changes of a revision together. It is either *synced*
/// (it gets changes from `publish` as they happen) or *behind*: its next revision lies in the past, and `catchUp`
/// serves it from history, many watchers with one scan. If a stream has too much unsent output, nothing is queued for
/// its watchers: they fall behind and catch up when the stream has drained. This one state replaces the unsynced and
/// victim watchers of etcd 3.4, mvcc/watchable_store.go, and limits the memory of slow readers.
///
/// Owned by the loop thread.
package final class WatchHub {
  enum State: UInt8 {
    case synced
    /// Behind, in the queue for the next batch.
    case ready
    /// Behind, and in a cohort of the batch that is being served.
    case batched
    /// Behind, and in its stream's list until the stream has drained.
    case parked
  }

  struct Watcher {
    var watchID: Int64
    /// The first revision that this watcher has not received. It never gets changes below.
    var nextRevision: Int64
    var stream: Int32
    /// Its entry in the index. -1 marks a free slot.
    var entry: Int32
    // Links of the list that its state names (queue, cohort or parked). `next` also links free slots.
    var previous: Int32 = -1
    var next: Int32 = -1
    /// Its cohort while it is batched, or the index of its delivery while one call groups matches. Otherwise -1.
    var mark: Int32 = -1
    var state: State = .synced
    var options: WatchOptions
    /// Nothing was sent since the last progress interval.
    var isQuiet: Bool = true
    /// A compaction arrived while the disk delayed this watcher, and waits for it.
    var pinsHistory: Bool = false
  }

  struct List {
    var first: Int32 = -1
    var last: Int32 = -1
  }

  struct Stream {
    var watchers: [Int64: Int32] = [:]
    var nextID: Int64 = 0
    var isPaused = false
    /// A progress request waits until all watchers are synced.
    var owesProgress = false
    var behind = 0
    var progressWatchers = 0
    var progressDue: Instant
    /// Counts the times that progress was due.
    var progressRound: Int = 0
    /// The highest revision that one of the stream's watchers was to start at.
    var latestStart: Int64 = 0
    var parked = List()
  }

  /// A stream that is closing, and its remaining watchers.
  struct Closing {
    let stream: Int
    var rest: Dictionary<Int64, Int32>.Values.Iterator
  }

  /// A watcher that matches a change of the output.
  struct Match {
    var watcher: Int32
    var change: Int32
  }

  /// The work of one call. Tests make it smaller.
  package struct SliceLimits {
    package var rows: Int = Limits.Watch.sliceRows
    var events: Int = Limits.Watch.sliceEvents
    var batchSize: Int = Limits.Watch.watchersPerScan
    package var watchers: Int = Limits.Watch.watchersPerChange
    package var matches: Int = Limits.Watch.matchesPerRevision
    var bytesPerTurn: Int = Limits.Watch.bytesPerTurn
    var progress: Int = Limits.Watch.progressPerTick
    package var responseBytes: Int = Limits.Watch.responseBytes
    var removals: Int = Limits.Watch.removalsPerCall
  }

  var streams = Slab<Stream>()
  var watchers: [Watcher] = []
  private var freeWatcher: Int32 = -1
  var index: WatchIndex
  var queue = List()
  /// There are at most as many as streams.
  var closing: [Closing] = []
  var batch: WatchBatch?
  var matches: [Match] = []
  var hits: [Int32] = []
  var disk: DiskState = DiskState()
  /// Streams whose last watcher caught up while a progress reply is due.
  var settled: [Int] = []
  var random: SeededRandom
  package var slice: SliceLimits = SliceLimits()
  let progressInterval: TimeSpan
  var earliestProgress = Instant(nanoseconds: .max)
  package internal(set) var counters = WatchCounters()
  /// Responses for watchers. The owner of the hub encodes and empties it.
  package var output = WatchOutput()

  /// The last revision passed to `publish`.
  package internal(set) var revision: Int64
  /// Changes below this revision are gone. Watchers that still need them are cancelled.
  package internal(set) var compactedRevision: Int64

  /// `seed` balances the index and spreads progress reports. `progressInterval` is
  /// `--experimental-watch-progress-notify-interval`, 10 minutes in 3.4.
  package init(
    revision: Int64, compactedRevision: Int64, seed: UInt64, progressInterval: TimeSpan = .seconds(600)
  ) {
    self.revision = revision
    self.compactedRevision = compactedRevision
    self.progressInterval = progressInterval
    random = SeededRandom(seed: seed)
    index = WatchIndex(seed: random.next())
  }

  // MARK: Streams

  package func openStream(now: Instant) -> StreamID {
    counters.streams += 1
    return StreamID(streams.insert(Stream(progressDue: nextProgress(after: now))))
  }

  /// Closes the stream. Its watchers get nothing more. Very many of them are removed over several calls of `catchUp`,
  /// and the stream's number is not reused before that.
  package func closeStream(_ stream: StreamID) {
    counters.streams -= 1
    // The stream stays paused while its watchers are removed, so that nothing is delivered.
    streams[stream.index].isPaused = true
    streams[stream.index].owesProgress = false
    closing.append(Closing(stream: stream.index, rest: streams[stream.index].watchers.values.makeIterator()))
    streams[stream.index].watchers = [:]
    removeClosingWatchers()
  }

  /// Removes some watchers of streams that are closing.
  func removeClosingWatchers() {
    var left = slice.removals
    while let last = closing.indices.last {
      while let watcher = closing[last].rest.next() {
        remove(watcher)
        left -= 1
        if left == 0 { return }
      }
      streams.remove(at: closing.removeLast().stream)
    }
  }

  /// Reports whether the stream has too much unsent output. While it has, its watchers fall behind. Then they catch
  /// up.
  package func setPaused(_ stream: StreamID, _ isPaused: Bool) {
    guard streams[stream.index].isPaused != isPaused else { return }
    streams[stream.index].isPaused = isPaused
    if isPaused { return }
    while streams[stream.index].parked.first >= 0 {
      let watcher = streams[stream.index].parked.first
      unlink(watcher, from: &streams[stream.index].parked)
      enqueue(watcher)
    }
  }

  /// Number of revisions that the slowest watcher is behind. Of very many watchers, an evenly spread sample is
  /// checked.
  package var lag: Int64 {
    guard counters.slowWatchers > 0 else { return 0 }
    var slowest = revision + 1
    for slot in stride(from: 0, to: watchers.count, by: watchers.count / Limits.Watch.sampledWatchers + 1)
    where watchers[slot].entry >= 0 && watchers[slot].state != .synced {
      let served: Int64 = watchers[slot].state == .batched ? batch?.start ?? 0 : 0
      slowest = min(slowest, max(watchers[slot].nextRevision, served))
    }
    return revision + 1 - slowest
  }

  /// Number of watchers of the stream.
  package func watcherCount(of stream: StreamID) -> Int { streams[stream.index].watchers.count }

  /// The IDs of the watchers that the stream has now. Later changes do not affect the result.
  package func watchIDs(of stream: StreamID) -> [Int64] { Array(streams[stream.index].watchers.keys) }

  /// The keys of a watcher; nil if the stream has no such watcher.
  package func keys(of watchID: Int64, on stream: StreamID) -> KeyRange? {
    streams[stream.index].watchers[watchID].map { index.keys(of: watchers[Int($0)].entry) }
  }

  // MARK: Watchers

  /// Creates a watcher and returns its id. The "created" message must be sent before anything else for it.
  ///
  /// `key`, `rangeEnd` and `startRevision` are those of the request: an empty key means the smallest one, an empty
  /// end a single key, an end of one zero byte everything from the key on. Revision 0 means from now on.
  /// `requestedID` 0 requests a free id. As etcd 3.4: api/v3rpc/watch.go and mvcc/watcher.go.
  package func create(
    on stream: StreamID, key: Bytes, rangeEnd: Bytes, startRevision: Int64, options: WatchOptions = [],
    requestedID: Int64 = 0
  ) throws(WatchRefusal) -> Int64 {
    let key = key.isEmpty ? [0] : key
    let extent: KeyRange.End = KeyRange(key, rangeEnd).end
    if case .before(let end) = extent, compareBytes(key, end) >= 0 { throw .emptyRange }
    guard startRevision >= 0 else { throw .negativeStart }
    let id = try chooseID(on: stream, requested: requestedID)
    let watcher = newSlot()
    let isBehind = startRevision != 0 && startRevision <= revision
    watchers[Int(watcher)] = Watcher(
      watchID: id, nextRevision: startRevision == 0 ? revision + 1 : startRevision,
      stream: Int32(stream.index), entry: index.insert(watcher: watcher, key: key, extent: extent),
      options: options)
    streams[stream.index].watchers[id] = watcher
    streams[stream.index].latestStart = max(streams[stream.index].latestStart, startRevision)
    counters.watchers += 1
    if readsPrevious(options) { disk.previousReaders += 1 }
    if options.contains(.progressNotify) {
      streams[stream.index].progressWatchers += 1
      earliestProgress = min(earliestProgress, streams[stream.index].progressDue)
    }
    if isBehind { fallBehind(watcher, at: startRevision) }
    return id
  }

  /// False if the stream has no such watcher. Then there is no reply.
  package func cancel(_ watchID: Int64, on stream: StreamID) -> Bool {
    guard let watcher = streams[stream.index].watchers[watchID] else { return false }
    remove(watcher)
    return true
  }

  private func chooseID(on stream: StreamID, requested: Int64) throws(WatchRefusal) -> Int64 {
    if requested != 0 {
      guard streams[stream.index].watchers[requested] == nil else { throw .duplicateID }
      return requested
    }
    var id = streams[stream.index].nextID
    while streams[stream.index].watchers[id] != nil { id += 1 }
    streams[stream.index].nextID = id + 1
    return id
  }

  private func newSlot() -> Int32 {
    if freeWatcher >= 0 {
      let slot = freeWatcher
      freeWatcher = watchers[Int(slot)].next
      return slot
    }
    watchers.append(Watcher(watchID: 0, nextRevision: 0, stream: -1, entry: -1, options: []))
    return Int32(watchers.count - 1)
  }

  func remove(_ watcher: Int32) {
    let old = watchers[Int(watcher)]
    leaveList(watcher)
    if old.state != .synced { countCaughtUp(watcher) }
    streams[Int(old.stream)].watchers[old.watchID] = nil
    if old.options.contains(.progressNotify) { streams[Int(old.stream)].progressWatchers -= 1 }
    if readsPrevious(old.options) { disk.previousReaders -= 1 }
    index.remove(entry: old.entry)
    watchers[Int(watcher)].entry = -1
    watchers[Int(watcher)].state = .synced
    watchers[Int(watcher)].next = freeWatcher
    freeWatcher = watcher
    counters.watchers -= 1
  }

  // MARK: Falling behind and catching up

  /// A synced watcher does not get `revision` now. History serves it from there on.
  func fallBehind(_ watcher: Int32, at revision: Int64) {
    let stream = Int(watchers[Int(watcher)].stream)
    watchers[Int(watcher)].nextRevision = max(revision, watchers[Int(watcher)].nextRevision)
    streams[stream].behind += 1
    counters.slowWatchers += 1
    if streams[stream].isPaused { park(watcher) } else { enqueue(watcher) }
  }

  /// Updates the counters for a watcher that is no longer behind.
  func countCaughtUp(_ watcher: Int32) {
    let stream = Int(watchers[Int(watcher)].stream)
    streams[stream].behind -= 1
    counters.slowWatchers -= 1
    unpinHistory(watcher)
    if streams[stream].behind == 0, streams[stream].owesProgress { settled.append(stream) }
  }

  func enqueue(_ watcher: Int32) {
    watchers[Int(watcher)].state = .ready
    link(watcher, to: &queue)
  }

  func park(_ watcher: Int32) {
    watchers[Int(watcher)].state = .parked
    unpinHistory(watcher)
    link(watcher, to: &streams[Int(watchers[Int(watcher)].stream)].parked)
  }

  private func leaveList(_ watcher: Int32) {
    switch watchers[Int(watcher)].state {
    case .ready: unlink(watcher, from: &queue)
    case .parked: unlink(watcher, from: &streams[Int(watchers[Int(watcher)].stream)].parked)
    case .batched: leaveBatch(watcher)
    case .synced: break
    }
  }

  func link(_ watcher: Int32, to list: inout List) {
    watchers[Int(watcher)].previous = list.last
    watchers[Int(watcher)].next = -1
    if list.last >= 0 { watchers[Int(list.last)].next = watcher } else { list.first = watcher }
    list.last = watcher
  }

  func unlink(_ watcher: Int32, from list: inout List) {
    let old = watchers[Int(watcher)]
    if old.previous >= 0 { watchers[Int(old.previous)].next = old.next } else { list.first = old.next }
    if old.next >= 0 { watchers[Int(old.next)].previous = old.previous } else { list.last = old.previous }
  }
}
