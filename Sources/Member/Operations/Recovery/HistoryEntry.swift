import EtcdBase
import EtcdWire

/// The log entry by which a cluster agrees on its history. The first one in the log wins.
///
/// It is a request to list the alarms, with the history in a field that no release of etcd defines. So Go etcd applies it
/// without any effect.
package enum HistoryEntry {
  /// Field 10, `alarm`, which proposers write first.
  private static let firstByte: UInt8 = 10 << 3 | 2
  private static let field: UInt32 = 9_000

  package static func data(_ history: History, requestID: UInt64) -> Bytes {
    data(history.json, field: field, requestID: requestID)
  }

  @inline(__always) static func mayBe(_ entry: Entry) -> Bool { entry.data?.first == firstByte }

  package static func history(in entry: Entry) -> History? {
    json(in: entry, field: field).flatMap { History(json: $0) }
  }

  /// A request without any effect that carries `value` in an undefined field.
  static func data(_ value: JSONValue, field: UInt32, requestID: UInt64) -> Bytes {
    let request = InternalRaftRequest(body: LostLog.barrier, header: RequestHeader(id: requestID))
    let json = value.serialized()
    let tag = field << 3 | 2
    let suffix = Bytes(encoding: WireSize.varint(UInt64(tag)) + WireSize.delimited(json.count)) {
      $0.tag(tag)
      $0.bytes(json)
    }
    return request.encoded() + suffix
  }

  static func json(in entry: Entry, field: UInt32) -> JSONValue? {
    guard entry.type == .normal, mayBe(entry), let data = entry.data else { return nil }
    let json: Bytes? = try? data.withSpan { buffer in
      var reader = WireReader(buffer)
      while reader.remaining > 0 {
        let next = try reader.tag()
        if next == field << 3 | 2 { return try reader.bytes() }
        try reader.skip(next)
      }
      return nil
    }
    return json.flatMap { try? JSONValue(parsing: $0) }
  }
}
