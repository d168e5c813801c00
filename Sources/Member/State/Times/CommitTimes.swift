import EtcdBase

/// The earliest and the latest time at which each entry of a log can have been committed.
///
/// Entries carry no time, and a member may apply one hours late: after a crash, a pause or a partition. So there are two kinds of evidence.
/// Applying an entry shows that it was committed by then. A proof of being current shows that no later entry had been acknowledged yet.
/// Both are facts about the cluster, so the evidence of several members with the same log can be combined.
///
/// Example: a member is current with entry 5 at 10:00, stops, and applies 6 to 9 at 10:30. The state of 10:15 has entry 5, and 6 to 9 are
/// in doubt. If another member applied 7 at 10:10 and was current with it at 10:20, the state of 10:15 ends with 7.
package struct CommitTimes: Sendable {
  /// A position in the log at a point in time.
  package struct Point: Equatable, Sendable {
    package var index: UInt64
    package var revision: Int64
    /// Nanoseconds since 1970.
    package var time: Int64

    package init(index: UInt64, revision: Int64, time: Int64) {
      (self.index, self.revision, self.time) = (index, revision, time)
    }
  }

  /// The state at a point in time.
  package struct Estimate: Equatable, Sendable {
    /// The newest entry that is known to have been committed by then.
    package var lowest: Point
    /// The newest entry that may have been. Nil if no member is known to have been current afterward.
    package var highest: Point?
    /// `lowest` lacks no change that is older than `Limits.Times.precision`.
    package var isCertain: Bool
    /// The last time up to which `lowest` is known to be the complete state.
    package var knownUntil: Int64
  }

  /// The entries up to each point were committed by its time. Both lists ascend by index and by time.
  var committed: [Point] = []
  /// No entry after each point was acknowledged before its time.
  var current: [Point] = []
  /// Entries that change nothing that a client stores, such as those of an election. Their times do not matter.
  package var bookkeeping: Set<UInt64> = []
  /// `current` rests on the member having had a leader, which is no proof.
  package var isAssumed: Bool = false

  /// The points may come in any order.
  package init(committed: [Point] = [], current: [Point] = []) {
    for point in committed.sorted(by: { $0.time < $1.time }) { noteCommitted(point) }
    for point in current.sorted(by: { ($0.index, $0.time) < ($1.index, $1.time) }) { noteCurrent(point) }
  }

  /// Whether an entry with these two bounds is dated within the precision.
  package static func isPrecise(earliest: Int64?, latest: Int64) -> Bool {
    earliest.map { $0 <= latest && latest <= $0.after(Limits.Times.precision) } ?? false
  }

  // MARK: Evidence

  /// Call it in the order of time. Of the points within one `resolution`, only the last is kept.
  package mutating func noteCommitted(_ point: Point, resolution: TimeSpan = TimeSpan(nanoseconds: 1)) {
    guard let last: Point = committed.last else { return committed.append(point) }
    guard point.index > last.index else { return }
    if last.time / resolution.nanoseconds == point.time / resolution.nanoseconds { committed.removeLast() }
    committed.append(point)
  }

  /// Call it in the order of the log.
  package mutating func noteCurrent(_ point: Point) {
    guard point.time > current.last?.time ?? .min else { return }
    if current.last?.index == point.index { current.removeLast() }
    current.append(point)
  }

  /// Keeps the newest `count` commits, and at most twice as many.
  package mutating func trim(to count: Int) {
    guard committed.count >= 2 * count else { return }
    committed.removeFirst(count)
    current.removeFirst(max(0, current.lowerBound { $0.index < committed[0].index } - 1))
  }

  /// The last time of any evidence.
  package var end: Int64 { max(committed.last?.time ?? .min, current.last?.time ?? .min) }

  // MARK: Conclusions

  /// Nil if the evidence begins later.
  package func estimate(at time: Int64) -> Estimate? {
    guard let lowest: Point = lowest(at: time) else { return nil }
    let first: Int = current.lowerBound { $0.index <= lowest.index }
    let last: Int = current.lowerBound { $0.time < time }
    let isOpen: Bool = last == current.count && !Self.isPrecise(earliest: current.last?.time, latest: time)
    let isLate: Bool = stride(from: first, through: last, by: 1).contains {
      uncertainPeriod(before: $0)?.contains(time) == true
    }
    return Estimate(
      lowest: lowest, highest: highest(at: time), isCertain: !isOpen && !isLate,
      knownUntil: min(time, first > 0 ? current[first - 1].time : lowest.time))
  }

  /// The periods for which `estimate` is not certain, except for the one after the last evidence.
  package var uncertainPeriods: [Range<Int64>] {
    (0...current.count).compactMap(uncertainPeriod).reduce(into: []) { periods, next in
      guard let last = periods.last, next.lowerBound <= last.upperBound else { return periods.append(next) }
      periods[periods.count - 1] = last.lowerBound..<max(last.upperBound, next.upperBound)
    }
  }

  func lowest(at time: Int64) -> Point? { committed[..<committed.lowerBound { $0.time <= time }].last }
  func highest(at time: Int64) -> Point? { current[current.lowerBound { $0.time < time }...].first }

  /// The bounds of the entries between a proof and the one before it, if they are too far apart.
  private func uncertainPeriod(before place: Int) -> Range<Int64>? {
    let previous: Point? = current[..<place].last
    var index: UInt64 = (current[place...].first ?? committed.last)?.index ?? 0
    while index > 0, bookkeeping.contains(index) { index -= 1 }
    guard index > previous?.index ?? 0 else { return nil }
    let earliest: Int64 = previous?.time ?? .min
    let latest: Int64 = committed[committed.lowerBound { $0.index < index }...].first?.time ?? .max
    return earliest.after(Limits.Times.precision) < latest ? earliest..<latest : nil
  }
}

extension Int64 {
  /// Saturates, because times come from files and from clients.
  func after(_ span: TimeSpan) -> Int64 { (TimeSpan(nanoseconds: self) + span).nanoseconds }
}
