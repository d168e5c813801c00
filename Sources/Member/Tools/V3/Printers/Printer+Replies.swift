import EtcdBase
import EtcdCLI
import EtcdWire

// As etcd 3.4: etcdctl/ctlv3/command/printer_{simple,fields,json,protobuf,table}.go.
extension Printer {
  /// Prints a reply. In protobuf it is the message itself, and so it is in JSON unless `json` is given.
  func show(
    _ reply: some JSONMessage, fields: @autoclosure () -> String? = nil, json: JSONValue? = nil,
    simple: () -> Void
  ) throws(Failure) {
    try show(
      fields: fields(), json: json?.serialized() ?? reply.json(.go), protobuf: reply.encoded(), simple: simple)
  }

  /// Prints a reply whose simple form is one line.
  func show(_ reply: some JSONMessage, _ line: String, fields: String? = nil, json: JSONValue? = nil)
    throws(Failure)
  {
    try show(reply, fields: fields, json: json, simple: { Output.line(line) })
  }
}

extension Optional<ResponseHeader> {
  /// The header in the format `fields`.
  var fields: String {
    let header: ResponseHeader = self ?? ResponseHeader()
    return fieldLines([
      "ClusterID": header.clusterID, "MemberID": header.memberID, "Revision": header.revision,
      "RaftTerm": header.raftTerm,
    ])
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
func hexText(_ value: UInt64) -> String { String(value, radix: 16) }
