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
    let list: JSONValue = reply.keys.isEmpty ? .null : JSONValue(strings: reply.keys.map { Base64.encode($0) })
    let json: JSONValue = inline(
      reply.header, ["id": .integer(id), "ttl": .integer(ttl), "granted-ttl": .integer(granted), "keys": list])
    try show(reply, fields: fields + reply.keys.map { fieldLines(["Key": goQuoted($0)]) }.joined(), json: json)
    {
      if granted == 0, ttl == -1 { return Output.line("lease \(leaseText(id)) already expired") }
      Output.write("lease \(leaseText(id)) granted with TTL(\(granted)s), remaining(\(ttl)s)")
      let names: Bytes = Bytes(reply.keys.joined(separator: " ".bytes))
      Output.line(keys ? ", attached keys([".bytes + names + "])".bytes : [])
    }
  }

  package func leases(_ reply: LeaseLeasesResponse) throws(Failure) {
    let ids: [Int64] = reply.leases.map(\.id)
    let json: JSONValue = inline(reply.header, ["leases": .array(ids.map { JSONValue(["id": .integer($0)]) })])
    try show(
      reply, fields: headerFields(reply.header) + ids.map { fieldLines(["ID": leaseField($0)]) }.joined(),
      json: json
    ) {
      Output.line("found \(ids.count) leases")
      for id in ids { Output.line(leaseText(id)) }
    }
  }

  /// An object with the members of the header, followed by these.
  private func inline(_ header: ResponseHeader?, _ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
    .object((header?.jsonValue.members ?? []) + (JSONValue(members).members ?? []))
  }
}

package func leaseText(_ id: Int64) -> String {
  // Go's %016x counts the sign of a negative number as one of the 16 characters.
  id < 0 ? "-" + hex16(id.magnitude).dropFirst() : hex16(UInt64(id))
}
