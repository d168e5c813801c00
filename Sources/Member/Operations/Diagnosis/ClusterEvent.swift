import EtcdBase

/// Something that happened to a cluster, and that an operator wants to know later.
///
/// Several members may record the same event. It has the same `id` everywhere, and the best report counts.
package struct ClusterEvent: Hashable, Sendable {
  package var id: String = ""
  /// The place in the log. Events are ordered by it, because clocks differ.
  package var index: UInt64 = 0
  /// Since 1970, by the clock of the member that recorded it.
  package var time: TimeSpan = .zero
  package var kind: Kind = .other
  /// A sentence for people.
  package var text: String = ""
  /// The name of the member that it is about, if any.
  package var member: String = ""
  /// The user or the certificate's common name behind the request, if known.
  package var user: String = ""
  /// The client's address, if known.
  package var address: String = ""
  package var deletion: Deletion?
  /// How good this report is. A member that catches up hears late, and only one member sees the client.
  package var rank: Int64 = 0

  package enum Kind: String, CaseIterable, Sendable, JSONConvertible {
    case leader, member, alarm, users, quota, deletion, restore, upgrade, start, repair, backup, compaction
    /// Of a later release.
    case other
  }

  package struct Deletion: Hashable, Sendable {
    package var keys: Int64 = 0
    package var revision: Int64 = 0
    /// A range with all deleted keys. Empty if the end of a lease deleted them, or if the range's keys are very long.
    package var key: Bytes = []
    package var rangeEnd: Bytes = []
    /// Only in a diagnosis: whether the keys exist again.
    package var isUndone: Bool?
    package init() {}

    /// Nil if the range is not that of a prefix.
    package var prefix: Bytes? {
      if key == [0], rangeEnd == RangeEnd.open { return [] }
      return !key.isEmpty && rangeEnd == RangeEnd.ofPrefix(key) ? key : nil
    }
  }

  package init() {}

  /// - Parameter name: tells it from other events of its kind.
  package init(_ kind: Kind, _ name: String, index: UInt64, time: TimeSpan, _ text: String) {
    id = kind.rawValue + "-" + name
    self.kind = kind
    self.index = index
    self.time = time
    self.text = Self.printable(text)
  }

  /// As `etcdctl events` prints it.
  package var line: String { CivilTime(nanoseconds: time.nanoseconds).text(decimals: 0) + "  " + text }

  /// The arguments of `etcdctl` that bring the deleted keys back, quoted for a shell.
  package var undeleteArguments: String? { deletion.flatMap(Self.undeleteArguments) }

  package static func undeleteArguments(for deletion: Deletion) -> String? {
    guard !deletion.key.isEmpty else { return nil }
    let rangeEnd: Bytes = deletion.rangeEnd == RangeEnd.open ? [] : deletion.rangeEnd
    let end: String = deletion.prefix == nil ? " --range-end=" + shellQuoted(rangeEnd) : ""
    let start: Bytes = deletion.prefix ?? deletion.key
    // An argument ends at a zero byte. Only the end of an open range may be left out that way.
    guard !start.contains(0), !rangeEnd.contains(0) else { return nil }
    let flags: String = "--deletion \(deletion.revision)" + end
    return start.first == UInt8(ascii: "-")
      ? "undelete \(flags) -- \(shellQuoted(start))" : "undelete \(shellQuoted(start)) \(flags)"
  }

  /// Whether this report replaces another one of the same event.
  package func isBetter(than other: ClusterEvent) -> Bool {
    (rank, other.time, index, text) > (other.rank, time, other.index, other.text)
  }

  /// Clients choose names and keys. They must not steer a terminal, or fill the file of events.
  package static func printable(_ text: String) -> String {
    let isLong: Bool = text.utf8.count > Limits.Events.textBytes
    let kept: String = String(utf8: Bytes(text.utf8.prefix(Limits.Events.textBytes)))
    let shown: [String] = kept.unicodeScalars.map {
      $0.isASCII && $0.value >= 0x20 && $0.value < 0x7F
        ? String($0) : String(goQuoted(String($0)).unicodeScalars.dropFirst().dropLast())
    }
    return shown.joined() + (isLong ? "…" : "")
  }
}

extension ClusterEvent: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("id", \.id), JSONField("index", \.index), JSONField("timeSeconds", \.time),
      JSONField("kind", \.kind), JSONField("text", \.text), JSONField("member", \.member),
      JSONField("user", \.user), JSONField("address", \.address), JSONField("deletion", \.deletion),
      JSONField("rank", \.rank),
    ]
  }
}

extension ClusterEvent.Deletion: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("keys", \.keys), JSONField("revision", \.revision), JSONField("key", \.key.base64),
      JSONField("rangeEnd", \.rangeEnd.base64), JSONField("isUndone", \.isUndone),
    ]
  }
}

extension Bytes {
  fileprivate var base64: String {
    get { Base64.encode(self) }
    set { self = (try? Base64.decode(newValue)) ?? [] }
  }
}
