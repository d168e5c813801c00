import EtcdBase

/// Watchers that are behind and share one scan of the history.
///
/// The history is served in slices of whole revisions. Each slice is scanned, and then delivered. Both may take many calls.
final class WatchBatch {
  enum Stage {
    case gathering, scanning
    /// The scan has stopped inside a revision. The slice ends with that revision.
    case finishingRevision
    case delivering
  }

  var stage: Stage = .gathering
  /// Finds cohorts, where the hub's index finds watchers.
  var index: WatchIndex
  var cohorts: [Cohort] = []
  var memberCount: Int = 0
  /// The hub's revision when the batch began. Once it is served, the batch gives way to watchers that wait.
  let goal: Int64
  /// The first revision of the slice. No member needs an earlier one, whatever its own `nextRevision` says.
  var start: Int64 = .max
  /// The next row to scan.
  var position: Revision = Revision(main: .max)
  /// The cohorts that have something in this slice, and the bytes of all their events.
  var matched: ArraySlice<Int> = []
  var heldBytes: Int = 0
  /// The member of the first matched cohort that is served next, or -1.
  var cursor: Int32 = -1
  /// Only watchers whose next revision is above this one join, and only so many more are examined.
  var selection: (above: Int64, candidates: Int) = (.min, .max)
  /// The counts of a scan that has stopped at a row which is not in memory.
  var interrupted: (rows: Int, events: Int, last: Int64, byteBound: Int)?
  var recentDiskWaits: Int = 0
  /// A batch waits this often for the disk before it gives way, so that it makes progress however many watchers arrive.
  static var diskWaitsPerTurn: Int { 4 }

  init(goal: Int64, seed: UInt64) {
    self.goal = goal
    index = WatchIndex(seed: seed)
  }

  /// The cohort of a watcher, which is new if no other has the same keys and options.
  func cohort(like entry: Int32, of other: borrowing WatchIndex, options: WatchOptions) -> Int {
    let known: Int32? = index.firstWatcher(like: entry, of: other) { cohorts[Int($0)].options == options }
    if let known { return Int(known) }
    _ = index.insert(watcher: Int32(cohorts.count), like: entry, of: other)
    cohorts.append(Cohort(options: options))
    return cohorts.count - 1
  }

  /// Notes that the cohort has events or a fault.
  func noteMatch(_ cohort: Int) {
    if !cohorts[cohort].isMatched { matched.append(cohort) }
    cohorts[cohort].isMatched = true
  }

  func dropEvents(of cohort: Int) {
    heldBytes -= cohorts[cohort].bytes.count
    cohorts[cohort].removeEvents()
  }
}

/// Watchers of a batch with the same keys and options. Their events are found and encoded once.
struct Cohort {
  let options: WatchOptions
  var members: WatchHub.List = WatchHub.List()
  /// No member needs events below this revision.
  var earliest: Int64 = .max
  var isMatched: Bool = false
  /// The events of this revision cannot be sent. Members that need them are cancelled in this way.
  var fault: (revision: Int64, kind: WatchDelivery.Kind)?
  private(set) var bytes: Bytes = []
  private var count: Int = 0
  /// Where each revision begins.
  private var starts: [(revision: Int64, offset: Int, eventsBefore: Int)] = []

  init(options: WatchOptions) { self.options = options }

  mutating func append(_ event: Bytes, of revision: Int64) {
    if starts.last?.revision != revision { starts.append((revision, bytes.count, count)) }
    bytes += event
    count += 1
  }

  /// Nil if there are none.
  func events(from revision: Int64) -> EncodedEvents? {
    let first: Int = starts.lowerBound { $0.revision < revision }
    guard first < starts.count else { return nil }
    return EncodedEvents(bytes: bytes[starts[first].offset...], count: count - starts[first].eventsBefore)
  }

  mutating func removeEvents() { (bytes, starts, count) = ([], [], 0) }
}
