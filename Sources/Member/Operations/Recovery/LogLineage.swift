import EtcdBase
import EtcdWAL
import EtcdWire

/// The index and term of one log entry.
package struct LogPoint: Hashable, Sendable {
  package var index: UInt64
  package var term: UInt64

  package init(index: UInt64, term: UInt64) {
    self.index = index
    self.term = term
  }

  /// Terms never decrease along a log, so two entries that break this order cannot be in the same one.
  func contradicts(_ other: LogPoint) -> Bool {
    index <= other.index && term > other.term || index >= other.index && term < other.term
  }
}

/// Facts about a member's committed log that outlive the log itself: where each recent term began, and with which request.
///
/// Committed entries are the same on all members. So if the facts of two members contradict each other, their logs have forked. Missing
/// facts prove nothing, which makes gaps harmless, such as the time during which an earlier release ran.
package struct LogLineage: Equatable, Sendable {
  struct Mark: Equatable, Sendable {
    var first: LogPoint
    /// The term of the entry before `first`.
    var previousTerm: UInt64
    /// A checksum of the term's second entry; the first is always empty. Requests carry unique IDs, so it tells two elections apart
    /// that happened at the same index and in the same term.
    var fingerprint: UInt32?
  }

  /// Ascending. Bounded by `Limits.History.termMarks`.
  private(set) var marks: [Mark] = []
  /// The newest entry that is known to be committed.
  package private(set) var end: LogPoint = LogPoint(index: 0, term: 0)

  package init() {}

  /// Whether `note` could learn more from this entry than the new end.
  @inline(__always) func isNews(_ entry: Entry) -> Bool {
    entry.term != end.term || entry.index &- 1 == marks.last?.first.index
  }

  @inline(__always) mutating func advance(to entry: Entry) { end.index = entry.index }

  /// Notes the committed entry after `end`.
  ///
  /// - Parameter isComplete: false on a witness, whose entries lack their data.
  mutating func note(_ entry: Entry, isComplete: Bool) {
    let point = LogPoint(index: entry.index, term: entry.term)
    let isEmpty = entry.data?.isEmpty ?? true
    if entry.term > end.term, entry.index == end.index + 1, entry.type == .normal, isEmpty {
      marks.removeAll { $0.first.term >= point.term || $0.first.index >= point.index }
      marks = marks.suffix(Limits.History.termMarks - 1) + [Mark(first: point, previousTerm: end.term)]
    } else if isComplete, marks.last?.first == LogPoint(index: entry.index - 1, term: entry.term) {
      marks[marks.count - 1].fingerprint = CRC32C.of(entry.data ?? [])
    }
    invariant(marks.count <= Limits.History.termMarks, "a lineage outgrows its bound")
    end = point
  }

  /// Notes what a stopped member's log holds beyond `end`.
  package mutating func catchUp(with log: IntactLog, isComplete: Bool) {
    if log.start.index > end.index { move(to: LogPoint(index: log.start.index, term: log.start.term)) }
    for entry in log.committed where entry.index > end.index { note(entry, isComplete: isComplete) }
  }

  /// Fills the gaps up to `index` from the lineage of the member whose snapshot ended there. The two must not contradict each other.
  mutating func complete(through index: UInt64, from source: LogLineage) {
    for mark in source.marks where mark.first.index <= index {
      let place = marks.firstIndex { $0.first.term >= mark.first.term } ?? marks.count
      if place == marks.count || marks[place].first.term != mark.first.term {
        marks.insert(mark, at: place)
      } else if marks[place].fingerprint == nil, mark.first.index < index {
        marks[place].fingerprint = mark.fingerprint
      }
    }
    marks = marks.suffix(Limits.History.termMarks)
  }

  /// Continues at a snapshot.
  ///
  /// - Parameter source: the lineage of the member that the snapshot came from, if that is another one and has told it.
  package mutating func move(to point: LogPoint, from source: LogLineage? = nil) {
    if let source { marks = source.marks.filter { $0.first.index <= point.index } }
    end = point
    if contradicts(point) { marks = [] }
  }

  package func contradicts(_ point: LogPoint) -> Bool { points.contains { $0.contradicts(point) } }

  package func contradicts(_ other: LogLineage) -> Bool {
    other.points.contains(where: contradicts) || reusesTerm(of: other)
  }

  /// Whether a term began differently in the two logs. A term has one leader, so this proves a fork even among uncommitted entries.
  func reusesTerm(of other: LogLineage) -> Bool {
    marks.contains { own in
      other.marks.contains {
        $0.first.term == own.first.term
          && ($0.first != own.first || Self.differ($0.fingerprint, own.fingerprint))
      }
    }
  }

  /// Only the terms whose second entry comes after this index.
  func terms(openAt index: UInt64) -> LogLineage {
    var part = LogLineage()
    part.marks = marks.filter { $0.first.index >= index }
    return part
  }

  /// Whether the facts prove that the log up to `point` contains the whole committed log of `other`. Both must know where the last term of
  /// `other` began, since a fork may use the same term. This one must also know that the term lasted as long here.
  func contains(_ other: LogLineage, upTo point: LogPoint) -> Bool {
    let term = other.end.term
    // The first term holds only the entries that every member writes for itself.
    if term <= 1 { return true }
    return !contradicts(other) && [marks, other.marks].allSatisfy { $0.contains { $0.first.term == term } }
      && (points + [point]).contains { $0.term == term && $0.index >= other.end.index }
  }

  private var points: [LogPoint] {
    marks.flatMap { [$0.first, LogPoint(index: $0.first.index - 1, term: $0.previousTerm)] } + [end]
  }

  private static func differ(_ a: UInt32?, _ b: UInt32?) -> Bool { a != nil && b != nil && a != b }
}

// `[END_INDEX, END_TERM, [INDEX, TERM, PREVIOUS_TERM, FINGERPRINT], …]`: short, because it travels in a header.
extension LogLineage {
  init(json: JSONValue?) {
    let values = json?.array ?? []
    guard values.count >= 2, let index = values[0].uint64, let term = values[1].uint64 else { return }
    end = LogPoint(index: index, term: term)
    marks = values.dropFirst(2).suffix(Limits.History.termMarks).compactMap { value in
      let numbers = value.array?.compactMap(\.uint64) ?? []
      guard numbers.count >= 3, numbers[0] > 0 else { return nil }
      return Mark(
        first: LogPoint(index: numbers[0], term: numbers[1]), previousTerm: numbers[2],
        fingerprint: numbers.dropFirst(3).first.flatMap { UInt32(exactly: $0) })
    }
  }

  /// Nil if the text is missing or is not JSON.
  package init?(text: String?) {
    guard let text, let json = try? JSONValue(parsing: text.bytes) else { return nil }
    self.init(json: json)
  }

  package var text: String { String(utf8: json.serialized()) }

  var json: JSONValue {
    let rows: [JSONValue] = marks.map { mark in
      let numbers = [mark.first.index, mark.first.term, mark.previousTerm, mark.fingerprint.map { UInt64($0) }]
      return .array(numbers.compactMap { $0.map { .integer($0) } })
    }
    return .array([.integer(end.index), .integer(end.term)] + rows)
  }
}
