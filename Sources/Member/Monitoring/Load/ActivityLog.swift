import Base
import Services
import Telemetry
import Wire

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

  init(_ metrics: Metrics, now: Instant) {
    self.metrics = metrics
    lastStep = now
  }

  /// Call it about once a second.
  func tick(now: Instant, v2: V2Metrics? = nil) {
    guard now - lastStep >= Limits.Page.activityStep else { return }
    // Steps stay evenly spaced, unless the member stood still.
    lastStep = max(lastStep + Limits.Page.activityStep, now - Limits.Page.activityStep)
    let totals = totals(v2)
    if steps.count == Limits.Page.activitySteps { steps.removeFirst() }
    steps.append(Self.step(from: last, to: totals))
    last = totals
  }

  /// Within the last hour.
  package var leaderChanges: Int {
    steps.reduce(Int(clamping: metrics.leaderChanges &- last.leaderChanges)) { $0 + $1.leaderChanges }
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
    for (method, line) in zip(Wire.Method.all, metrics.calls.lines) {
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
    let columns: [(StaticString, KeyPath<Step, Int>)] = [
      ("reads", \.reads), ("writes", \.writes), ("others", \.others), ("requestMedian", \.requestMedian),
      ("requestTail", \.requestTail), ("syncMedian", \.syncMedian), ("syncTail", \.syncTail),
      ("leaderChanges", \.leaderChanges),
    ]
    for (name, column) in columns {
      json.raw(",\"\(name)\":[\(rows.map { String($0[keyPath: column]) }.joined(separator: ","))]")
    }
    json.raw("}")
    return json.bytes
  }
}
