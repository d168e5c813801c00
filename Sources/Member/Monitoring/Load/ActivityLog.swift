import EtcdBase
import EtcdServices
import EtcdTelemetry
import EtcdWire

/// What this member did in the last hour, in steps of a few seconds, for the plots of the console.
package final class ActivityLog {
  /// Requests that began, and times in microseconds.
  struct Step: Equatable {
    var reads = 0
    var writes = 0
    var others = 0
    var requestMedian = 0
    /// 99 of 100 requests took no longer.
    var requestTail = 0
    var syncMedian = 0
    var syncTail = 0
    var leaderChanges = 0
    /// Seconds since 1970 at its end. Only for the journal.
    var end: Int64 = 0
    /// The member did not run.
    var isMissing: Bool = false
  }

  /// Counters since the start of the member.
  private struct Totals {
    var reads: UInt64 = 0
    var writes: UInt64 = 0
    var others: UInt64 = 0
    var requestTimes = TimeCounts()
    var syncTimes = TimeCounts()
    var leaderChanges: UInt64 = 0
  }

  private(set) var steps: [Step] = []
  private let metrics: Metrics
  private var last = Totals()
  private var lastStep: Instant
  private var stepsOfRun: Int = 0
  private var file: JournalFile<Step>?

  init(_ metrics: Metrics, now: Instant) {
    self.metrics = metrics
    lastStep = now
  }

  /// Begins with the steps of earlier runs, and saves all further ones.
  package func keep(in journal: Journal, unixSeconds now: Int64) {
    let file: JournalFile<Step> = JournalFile(journal, "activity")
    self.file = file
    let length: Int64 = Int64(Limits.Page.activityStep.seconds)
    steps = Array(repeating: Step(isMissing: true), count: Limits.Page.activitySteps)
    // The newest step is placed by its time, and each older one at least one place before the next.
    var place: Int = steps.count
    for step in file.read().reversed() where step.end <= now {
      place = min(place - 1, steps.count - 1 - Int((now - step.end) / length))
      if place < 0 { break }
      steps[place] = step
    }
    steps.removeFirst(steps.firstIndex { !$0.isMissing } ?? steps.count)
  }

  package func save(now: Instant) { file?.save(steps.filter { !$0.isMissing }, now: now) }

  /// Call it about once a second.
  func tick(now: Instant, unixSeconds: Int64 = 0, v2: V2Metrics? = nil) {
    guard now - lastStep >= Limits.Page.activityStep else { return }
    // Steps stay evenly spaced, unless the member stood still.
    lastStep = max(lastStep + Limits.Page.activityStep, now - Limits.Page.activityStep)
    let totals = totals(v2)
    if steps.count == Limits.Page.activitySteps { steps.removeFirst() }
    var step: Step = Self.step(from: last, to: totals)
    let isIdle: Bool = step == Step()
    step.end = unixSeconds
    steps.append(step)
    stepsOfRun += 1
    last = totals
    file?.add(step)
    if !isIdle || file?.unsavedCount == Limits.Events.idleSteps { save(now: now) }
  }

  /// Within the last hour of this run.
  package var leaderChanges: Int {
    steps.suffix(stepsOfRun).reduce(Int(clamping: metrics.leaderChanges &- last.leaderChanges)) {
      $0 + $1.leaderChanges
    }
  }

  private func totals(_ v2: V2Metrics?) -> Totals {
    var totals: Totals = Totals(
      requestTimes: metrics.calls.times, syncTimes: metrics.syncTimes, leaderChanges: metrics.leaderChanges)
    for (method, line) in v2?.requests ?? [:] {
      if ["GET", "QGET"].contains(method) {
        totals.reads &+= line.received
      } else {
        totals.writes &+= line.received
      }
    }
    for (method, line) in zip(EtcdWire.Method.all, metrics.calls.lines) {
      switch method.path {
      case "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream": totals.reads &+= line.started
      case "/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange", "/etcdserverpb.KV/Txn":
        totals.writes &+= line.started
      default: totals.others &+= line.started
      }
    }
    return totals
  }

  private static func step(from old: Totals, to new: Totals) -> Step {
    func requests(_ part: Double) -> Int {
      Int(new.requestTimes.percentile(part, since: old.requestTimes).nanoseconds / 1_000)
    }
    func syncs(_ part: Double) -> Int {
      Int(new.syncTimes.percentile(part, since: old.syncTimes).nanoseconds / 1_000)
    }
    return Step(
      reads: Int(clamping: new.reads &- old.reads),
      writes: Int(clamping: new.writes &- old.writes),
      others: Int(clamping: new.others &- old.others),
      requestMedian: requests(0.5), requestTail: requests(0.99), syncMedian: syncs(0.5), syncTail: syncs(0.99),
      leaderChanges: Int(clamping: new.leaderChanges &- old.leaderChanges))
  }

  /// The steps that ended after `seconds`, a time on this member's clock, as columns.
  package func json(since seconds: Int64, unixSeconds now: Int64, clock: Instant) -> Bytes {
    let length = Int64(Limits.Page.activityStep.seconds)
    let end = now - Int64((clock - lastStep).seconds)
    let wanted = max(0, (end.subtractingReportingOverflow(seconds).partialValue + length - 1) / length)
    let rows = steps.suffix(Int(clamping: wanted))
    var json = JSONWriter()
    json.raw("{\"step\":\(length),\"end\":\(end)")
    for (name, column) in Step.columns {
      let values: [String] = rows.map { $0.isMissing ? "null" : String($0[keyPath: column]) }
      json.raw(",\"\(name)\":[\(values.joined(separator: ","))]")
    }
    json.raw("}")
    return json.bytes
  }
}

extension ActivityLog.Step: JournalLine {
  /// In the order of the journal's lines, after the time. A new column goes to the end.
  fileprivate static var columns: [(name: StaticString, path: WritableKeyPath<Self, Int>)] {
    [
      ("reads", \.reads), ("writes", \.writes), ("others", \.others), ("requestMedian", \.requestMedian),
      ("requestTail", \.requestTail), ("syncMedian", \.syncMedian), ("syncTail", \.syncTail),
      ("leaderChanges", \.leaderChanges),
    ]
  }

  init?(line: ArraySlice<UInt8>) {
    let numbers: [Int64] = Self.numbers(in: line)
    guard let end: Int64 = numbers.first else { return nil }
    self.init(end: end)
    for (column, number) in zip(Self.columns, numbers.dropFirst()) { self[keyPath: column.path] = Int(number) }
  }

  var journalLine: Bytes { Self.line(of: [end] + Self.columns.map { Int64(self[keyPath: $0.path]) }) }
}
