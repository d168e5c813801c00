import EtcdBase
import EtcdDiagnosis

/// The newest events of a cluster, in the order of the log, with the best report of each.
package struct EventList {
  package private(set) var events: [ClusterEvent] = []
  /// By ID: the number of the change that brought each report. So a peer can ask for what it does not have.
  private var serials: [String: UInt64] = [:]
  package private(set) var serial: UInt64 = 0

  /// False if it has a report that is as good, or if the event is older than all that it keeps.
  @discardableResult
  mutating func add(_ event: ClusterEvent) -> Bool {
    var event = event
    // A member passes on and stores an event of a kind that it does not know as `other`, but the ID still names the kind.
    if event.kind == .other, let kind = ClusterEvent.Kind(rawValue: String(event.id.prefix { $0 != "-" })) {
      event.kind = kind
    }
    if serials[event.id] != nil, let known: Int = events.lastIndex(where: { $0.id == event.id }) {
      guard event.isBetter(than: events[known]) else { return false }
      events.remove(at: known)
    }
    let before: Int? = events.lastIndex { ($0.index, $0.time, $0.id) < (event.index, event.time, event.id) }
    events.insert(event, at: (before ?? -1) + 1)
    serial += 1
    serials[event.id] = serial
    if events.count > Limits.Events.kept { serials[events.removeFirst().id] = nil }
    return serials[event.id] != nil
  }

  /// The reports that came after the change with this number.
  package func events(after serial: UInt64) -> [ClusterEvent] {
    serial >= self.serial ? [] : events.filter { serials[$0.id] ?? 0 > serial }
  }
}

extension ClusterEvent: JournalLine {
  init?(line: ArraySlice<UInt8>) {
    guard let json: JSONValue = try? JSONValue(parsing: Bytes(line)),
      let event: ClusterEvent = ClusterEvent(json: json),
      event.isSound
    else { return nil }
    self = event
  }

  var journalLine: Bytes { json.serialized() }

  /// An event of a file or of a peer is within the bounds of our own. An escape makes a text at most six times as long.
  var isSound: Bool {
    let short: [Int] =
      [id, member, user, address].map(\.utf8.count) + [deletion?.key.count ?? 0, deletion?.rangeEnd.count ?? 0]
    return !id.isEmpty && short.allSatisfy { $0 <= Limits.Events.keyBytes }
      && text.utf8.count <= 6 * Limits.Events.textBytes && !text.utf8.contains { $0 < 0x20 }
  }
}
