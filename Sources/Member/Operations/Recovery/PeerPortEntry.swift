import EtcdBase
import EtcdWire

/// The log entry that closes the peer port or holds it open. Like a `HistoryEntry`, it has no effect on the store.
///
/// Anybody can propose an entry through a member whose port is open. So the entry is signed with the join secret, and names the only
/// place in a log where it is valid.
package struct PeerPortEntry: Equatable, Sendable {
  /// Whether one of the signatures of a message was made with the join secret.
  package typealias Verifier = (_ signatures: [String], _ message: Bytes) -> Bool

  private static let field: UInt32 = 9_001

  package var isClosed: Bool
  package var cluster: ClusterID
  /// The term in which it is proposed.
  package var term: UInt64
  /// The index of the record that it replaces.
  package var after: UInt64
  /// A member that joins later ignores the entry while it replays the log, and learns the current record from its peers.
  package var members: [MemberID]

  package init(isClosed: Bool, cluster: ClusterID, term: UInt64, after: UInt64, members: [MemberID]) {
    self.isClosed = isClosed
    self.cluster = cluster
    self.term = term
    self.after = after
    self.members = members
  }

  /// Nil for any other entry, and unless the signature is valid.
  package init?(in entry: Entry, verifies: Verifier) {
    guard let field = HistoryEntry.json(in: entry, field: Self.field), let text = field["record"]?.string,
      verifies((field["signatures"]?.array ?? []).compactMap(\.string), text.bytes),
      let json = try? JSONValue(parsing: text.bytes), let isClosed = json["closed"]?.bool,
      let cluster = json["cluster"]?.string.flatMap({ UInt64($0, radix: 16) }),
      let term = json["term"]?.uint64, let after = json["after"]?.uint64
    else { return nil }
    let members = (json["members"]?.array ?? []).compactMap { MemberID(hex: $0.string ?? "") }
    self.init(isClosed: isClosed, cluster: ClusterID(cluster), term: term, after: after, members: members)
  }

  package func data(requestID: UInt64, sign: (Bytes) -> [String]) -> Bytes {
    let text = JSONValue([
      "closed": .bool(isClosed), "cluster": .string(cluster.hex), "term": .integer(term),
      "after": .integer(after), "members": .array(members.map { .string($0.hex) }),
    ]).serialized()
    let field = JSONValue([
      "record": .string(String(utf8: text)), "signatures": .array(sign(text).map { .string($0) }),
    ])
    return HistoryEntry.data(field, field: Self.field, requestID: requestID)
  }
}
