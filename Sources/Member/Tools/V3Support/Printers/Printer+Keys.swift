import EtcdBase
import EtcdCLI
import EtcdInternalClient
import EtcdWire

extension Printer {
  package func get(_ reply: RangeResponse) throws(Failure) {
    var pages = try RangePages(self, header: reply.header)
    pages.add(reply.kvs)
    pages.end(more: reply.more, count: reply.count)
  }

  package func put(_ reply: PutResponse) throws(Failure) {
    try show(reply, "OK", fields: headerFields(reply.header))
    if let pair = reply.prevKv { lines(pair, prefix: "Prev") }
  }

  package func delete(_ reply: DeleteRangeResponse) throws(Failure) {
    try show(
      reply, "\(reply.deleted)", fields: headerFields(reply.header) + fieldLines(["Deleted": reply.deleted]))
    for pair in reply.prevKvs { lines(pair, prefix: "Prev") }
  }

  /// JSON is printed straight from the encoded `TxnResponse`: it names each range twice, and decoding would double its cost.
  package func txn(encoded reply: Bytes) throws(Failure) {
    guard format == .json, version == .standard else { return try txn(Client.decode(reply).reply()) }
    var malformed: DecodeError?
    Output.line { output in
      do throws(DecodeError) {
        try JSONPrinter(.go, drain: Output.drain).append(reply.span, as: TxnResponse.descriptor, to: &output)
      } catch { malformed = error }
    }
    if let malformed { throw Failure(.error, RPCFailure(undecodable: malformed).explained) }
  }

  /// The formats in lines print the replies of the operations one after another.
  package func txn(_ reply: TxnResponse) throws(Failure) {
    let fields: String = headerFields(reply.header) + fieldLines(["Succeeded": reply.succeeded])
    let namesOf34: Set<String> = ["ResponseRange", "ResponsePut", "ResponseDeleteRange"]
    let json: JSONValue? =
      version == .v37 && format == .json
      ? reply.jsonValue.mapMembers { namesOf34.contains($0.name) ? nil : $0 } : nil
    try show(reply, reply.succeeded ? "SUCCESS" : "FAILURE", fields: fields, json: json)
    guard format == .simple || format == .fields else { return }
    for operation in reply.responses {
      if format == .simple { Output.line("") }
      switch operation.response {
      case .responseDeleteRange(let reply): try delete(reply)
      case .responsePut(let reply): try put(reply)
      case .responseRange(let reply): try get(reply)
      case .responseTxn, nil:
        try show(reply, "unexpected response", fields: fieldLines(["Unknown": goQuoted("")]))
      }
    }
  }

  package func watch(_ reply: WatchResponse) throws(Failure) {
    if format == .json { return reply.printClientJSON(version) }
    // As clientv3: without the watch ID and the reason of a cancellation.
    var message: WatchResponse = reply
    (message.watchID, message.cancelReason, message.fragment) = (0, "", false)
    try show(fields: headerFields(reply.header), protobuf: message.encoded()) {}
    for event in reply.events {
      if format == .simple { Output.line(event.typeName) }
      if format == .fields { Output.write { $0.appendField("Type") { $0.append(event.typeName) } } }
      if let previous: KeyValue = event.prevKv { lines(previous, prefix: "Prev") }
      lines(event.kv ?? KeyValue())
    }
  }

  /// Prints a pair in the formats that consist of lines. In the others, it is a part of its reply.
  ///
  /// - Parameter prefix: begins each name in the format `fields`.
  func lines(_ pair: KeyValue, prefix: StaticString = "") {
    switch format {
    case .simple:
      Output.write { output in
        if !valuesOnly { appendLine(pair.key, to: &output) }
        appendLine(pair.value, to: &output)
      }
    case .fields: Output.write { appendFields(pair, prefix: prefix, to: &$0) }
    case .json, .protobuf, .table: break
    }
  }

  private func appendLine(_ bytes: Bytes, to output: inout ByteWriter) {
    if isHex { output.append(hexEscaped: bytes.span) } else { output.append(bytes) }
    output.append(UInt8(ascii: "\n"))
  }

  private func appendFields(_ pair: KeyValue, prefix: StaticString, to output: inout ByteWriter) {
    output.appendField("Key", prefix: prefix) { $0.append(goQuoted: pair.key) }
    output.appendField("CreateRevision", prefix: prefix) { $0.append(decimal: pair.createRevision) }
    output.appendField("ModRevision", prefix: prefix) { $0.append(decimal: pair.modRevision) }
    output.appendField("Version", prefix: prefix) { $0.append(decimal: pair.version) }
    output.appendField("Value", prefix: prefix) { $0.append(goQuoted: pair.value) }
    output.appendField("Lease", prefix: prefix) { appendLeaseField(pair.lease, to: &$0) }
  }
}

extension RangeResponse {
  var lastFields: String { fieldLines(["More": more, "Count": count]) }
}

extension KVEvent {
  package var typeName: String { type == .delete ? "DELETE" : "PUT" }
}

extension WatchResponse {
  /// Written directly, not as a `JSONValue`: a watch may print many events.
  fileprivate func printClientJSON(_ version: OutputVersion) {
    Output.write("{\"Header\":")
    Output.write { (header ?? ResponseHeader()).appendJSON(.go, to: &$0) }
    Output.write(",\"Events\":")
    // A response without a header comes from the client, not from the server. In Go its list of events is nil.
    if header == nil { Output.write("null") } else { Output.jsonArray(events) { $0.appendJSON(.go, to: &$1) } }
    Output.write(",\"CompactRevision\":\(compactRevision),\"Canceled\":\(canceled),\"Created\":\(created)")
    if version == .v37 {
      Output.write(",\"CancelReason\":")
      Output.write(JSONValue.string(cancelReason).serialized())
    }
    Output.line("}")
  }
}
