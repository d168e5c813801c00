import EtcdBase
import EtcdForwarding
import EtcdMVCC

/// What the cluster last said about a user.
struct SavedUser {
  /// A password and a certificate of the same name have separate records, because members may accept only one of them.
  struct ID: Hashable, Comparable {
    let name: Key
    let hasPassword: Bool
    /// See `ForwardedUser.certificateID`.
    var certificateID: String?

    var text: String { String(utf8: name.bytes) }

    static func < (a: ID, b: ID) -> Bool {
      (a.name, a.hasPassword ? 1 : 0, a.certificateID ?? "") < (
        b.name, b.hasPassword ? 1 : 0, b.certificateID ?? ""
      )
    }
  }

  let id: ID
  /// A bcrypt hash; empty for a certificate user.
  let hash: Bytes
  let readable: KeyIntervals
  /// The record holds for as long as the cluster's auth revision is this one. Nil if the members do not report theirs.
  let authRevision: UInt64?
  var confirmedAt: Instant

  var byteCount: Int {
    readable.keyRanges.reduce(id.name.bytes.count + hash.count) { $0 + $1.key.count + $1.rangeEnd.count }
  }

  func json(asOf time: Instant) -> JSONValue {
    JSONValue([
      "name": .string(id.text), "hash": id.hasPassword ? .string(String(utf8: hash)) : nil,
      "certificateID": id.certificateID.map { .string($0) },
      "authRevision": authRevision.map { .integer($0) }, "age": .integer((time - confirmedAt).nanoseconds),
      "readable": .array(
        readable.keyRanges.map { JSONValue(strings: [Base64.encode($0.key), Base64.encode($0.rangeEnd)]) }),
    ])
  }
}

extension SavedUser.ID {
  init(_ user: ForwardedUser) {
    self.init(name: Key(user.name), hasPassword: false, certificateID: user.certificateID)
  }
}

extension SavedUser {
  init?(_ json: JSONValue, asOf time: Instant) {
    guard let name = json["name"]?.string, let confirmedAt = json["age"]?.instant(before: time) else {
      return nil
    }
    let ranges: [KeyRange] = (json["readable"]?.array ?? []).compactMap { pair in
      let ends: [Bytes] = pair.array?.compactMap(\.base64Bytes) ?? []
      return ends.count == 2 ? KeyRange(ends[0], ends[1]) : nil
    }
    self.init(
      id: ID(name: Key(name), hasPassword: json["hash"] != nil, certificateID: json["certificateID"]?.string),
      hash: json["hash"]?.string?.bytes ?? [],
      readable: KeyIntervals(merging: ranges), authRevision: json["authRevision"]?.uint64,
      confirmedAt: confirmedAt)
  }
}
