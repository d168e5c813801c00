import EtcdBase
import EtcdCLI
import EtcdWire

extension Printer {
  package func grant(_ reply: LeaseGrantResponse) throws(Failure) {
    try show(
      reply, "lease \(leaseText(reply.id)) granted with TTL(\(reply.ttl)s)",
      fields: headerFields(reply.header) + fieldLines(["ID": leaseField(reply.id), "TTL": reply.ttl]),
      json: inline(
        reply.header, ["ID": .integer(reply.id), "TTL": .integer(reply.ttl), "Error": .string(reply.error)]))
  }

  package func keepAlive(_ reply: LeaseKeepAliveResponse) throws(Failure) {
    try show(
      reply, "lease \(leaseText(reply.id)) keepalived with TTL(\(reply.ttl))",
      fields: headerFields(reply.header) + fieldLines(["ID": leaseField(reply.id), "TTL": reply.ttl]),
      json: inline(reply.header, ["ID": .integer(reply.id), "TTL": .integer(reply.ttl)]))
  }

  package func timeToLive(_ reply: LeaseTimeToLiveResponse, keys: Bool) throws(Failure) {
    let (id, ttl, granted): (Int64, Int64, Int64) = (reply.id, reply.ttl, reply.grantedTTL)
    let fields: String =
      headerFields(reply.header) + fieldLines(["ID": leaseField(id), "TTL": ttl, "GrantedTTL": granted])
    var json: JSONValue {
      let list: JSONValue =
        reply.keys.isEmpty ? .null : JSONValue(strings: reply.keys.map { Base64.encode($0) })
      return inline(
        reply.header,
        ["id": .integer(id), "ttl": .integer(ttl), "granted-ttl": .integer(granted), "keys": list])
    }
    try show(reply, fields: fields, json: json) {
      if granted == 0, ttl == -1 { return Output.line("lease \(leaseText(id)) already expired") }
      Output.write("lease \(leaseText(id)) granted with TTL(\(granted)s), remaining(\(ttl)s)")
      let names: Bytes = Bytes(reply.keys.joined(separator: " ".bytes))
      Output.line(keys ? ", attached keys([".bytes + names + "])".bytes : [])
    }
    guard format == .fields else { return }
    for key in reply.keys { Output.write { $0.appendField("Key") { $0.append(goQuoted: key) } } }
  }

  package func leases(_ reply: LeaseLeasesResponse) throws(Failure) {
    if format == .json { return leasesJSON(reply) }
    try show(reply, "found \(reply.leases.count) leases", fields: headerFields(reply.header))
    for lease in reply.leases {
      if format == .simple { Output.line { $0.append(leaseID: lease.id) } }
      if format == .fields { Output.write { $0.appendField("ID") { appendLeaseField(lease.id, to: &$0) } } }
    }
  }

  private func leasesJSON(_ reply: LeaseLeasesResponse) {
    let empty: Bytes = inline(reply.header, ["leases": .array([])]).serialized()
    Output.write(Bytes(empty.dropLast("[]}".utf8.count)))
    Output.jsonArray(reply.leases) { lease, output in
      output.append("{\"id\":" as StaticString)
      output.append(decimal: lease.id)
      output.append(UInt8(ascii: "}"))
    }
    Output.line("}")
  }

  /// An object with the members of the header, followed by these.
  private func inline(_ header: ResponseHeader?, _ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
    .object((header?.jsonValue.members ?? []) + (JSONValue(members).members ?? []))
  }
}

package func leaseText(_ id: Int64) -> String {
  var output = ByteWriter()
  output.append(leaseID: id)
  return output.withSpan { String(utf8: $0) }
}

extension ByteWriter {
  mutating func append(leaseID id: Int64) {
    let digits: StaticString = "0123456789abcdef"
    append(count: 16) { output in
      // Go's %016x counts the sign of a negative number as one of the 16 characters.
      if id < 0 { output.byte(UInt8(ascii: "-")) }
      for place in (0..<(id < 0 ? 15 : 16)).reversed() {
        output.byte(digits.raw[Int(id.magnitude >> (4 * place) & 15)])
      }
    }
  }
}
