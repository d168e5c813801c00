import EtcdBase
import EtcdCLI
import EtcdWire

// As etcd 3.4 and 3.7: etcdctl/ctlv3/command/printer_{simple,fields,json,protobuf,table}.go.
extension Printer {
  /// Prints a reply. In protobuf it is the message itself, and so it is in JSON unless `json` is given.
  package func show(
    _ reply: some JSONMessage, fields: @autoclosure () -> String? = nil, json: JSONValue? = nil,
    simple: () -> Void
  ) throws(Failure) {
    try show(
      fields: fields(), json: json?.serialized() ?? reply.json(.go), protobuf: reply.encoded(), simple: simple)
  }

  /// Prints a reply whose simple form is one line.
  package func show(_ reply: some JSONMessage, _ line: String, fields: String? = nil, json: JSONValue? = nil)
    throws(Failure)
  {
    try show(reply, fields: fields, json: json, simple: { Output.line(line) })
  }

  /// The header in the format `fields`.
  package func headerFields(_ header: ResponseHeader?) -> String {
    let header: ResponseHeader = header ?? ResponseHeader()
    return fieldLines(["ClusterID": idField(header.clusterID), "MemberID": idField(header.memberID)])
      + (version == .v37 && header.revision <= 0 ? "" : fieldLines(["Revision": header.revision]))
      + fieldLines(["RaftTerm": header.raftTerm])
  }

  /// The ID of a member or a cluster in the format `fields`.
  func idField(_ id: UInt64) -> String { isHex && version == .v37 ? hexText(id) : "\(id)" }

  func leaseField(_ id: Int64) -> String { isHex && version == .v37 ? leaseText(id) : "\(id)" }
}

extension JSONValue {
  /// Replaces the members of all objects, at any depth. Those for which `transform` returns nil are removed.
  func mapMembers(_ transform: (Member) -> Member?) -> JSONValue {
    switch self {
    case .array(let values): .array(values.map { $0.mapMembers(transform) })
    case .object(let members):
      .object(members.compactMap(transform).map { Member($0.name, $0.value.mapMembers(transform)) })
    default: self
    }
  }
}

extension JSONMessage {
  /// The message as a part of other JSON.
  var jsonValue: JSONValue {
    do throws(JSONError) { return try JSONValue(parsing: json(.go)) } catch {
      broken("\(Self.self) is no JSON: \(error)")
    }
  }
}

extension JSONEnum {
  /// The name in the protocol; nil for a number without one.
  var name: String? { Self.jsonNames.first { $0.number == rawValue }?.name }
}

/// An ID in hex, without leading zeros.
package func hexText(_ value: UInt64) -> String { String(value, radix: 16) }
