import EtcdBase
import EtcdCLI
import EtcdWire

extension Printer {
  package func get(_ reply: RangeResponse) throws(Failure) {
    try show(reply, fields: headerFields(reply.header) + pairFields(reply.kvs) + reply.lastFields) {
      lines(reply.kvs)
    }
  }

  package func put(_ reply: PutResponse) throws(Failure) {
    try show(reply, fields: headerFields(reply.header) + previousFields(reply.prevKv)) {
      Output.line("OK")
      if let pair = reply.prevKv { lines([pair]) }
    }
  }

  package func delete(_ reply: DeleteRangeResponse) throws(Failure) {
    let count: String = fieldLines(["Deleted": reply.deleted])
    try show(reply, fields: headerFields(reply.header) + count + pairFields(reply.prevKvs, prefix: "Prev")) {
      Output.line("\(reply.deleted)")
      lines(reply.prevKvs)
    }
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
    // As clientv3: without the watch ID and the reason of a cancellation.
    var message: WatchResponse = reply
    (message.watchID, message.cancelReason, message.fragment) = (0, "", false)
    try show(
      fields: headerFields(reply.header) + reply.events.map(eventFields).joined(),
      json: reply.clientJSON(version),
      protobuf: message.encoded()
    ) {
      for event in reply.events {
        Output.line(event.typeName)
        lines([event.prevKv, event.kv ?? KeyValue()].compactMap(\.self))
      }
    }
  }

  /// Pairs in the simple format: a line for the key and one for the value.
  func lines(_ pairs: [KeyValue]) {
    for pair in pairs {
      if !valuesOnly { line(pair.key) }
      line(pair.value)
    }
  }

  private func line(_ bytes: Bytes) {
    Output.line(isHex ? bytes.map { "\\x" + hex([$0]) }.joined().bytes : bytes)
  }

  /// Pairs in the format `fields`.
  func pairFields(_ pairs: [KeyValue], prefix: String = "") -> String {
    pairs.map { pair in
      fieldLines([
        "\(prefix)Key": goQuoted(pair.key), "\(prefix)CreateRevision": pair.createRevision,
        "\(prefix)ModRevision": pair.modRevision, "\(prefix)Version": pair.version,
        "\(prefix)Value": goQuoted(pair.value), "\(prefix)Lease": leaseField(pair.lease),
      ])
    }.joined()
  }

  private func previousFields(_ pair: KeyValue?) -> String {
    pair.map { pairFields([$0], prefix: "Prev") } ?? ""
  }

  private func eventFields(_ event: KVEvent) -> String {
    fieldLines(["Type": event.typeName]) + previousFields(event.prevKv) + pairFields([event.kv ?? KeyValue()])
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
  fileprivate func clientJSON(_ version: OutputVersion) -> Bytes {
    var json: JSONWriter = JSONWriter()
    json.raw("{\"Header\":")
    json.raw((header ?? ResponseHeader()).json(.go))
    json.raw(",\"Events\":")
    // A response without a header comes from the client, not from the server. In Go its list of events is nil.
    if header == nil { json.null() } else { json.array(events) { $1.raw($0.json(.go)) } }
    json.raw(",\"CompactRevision\":\(compactRevision),\"Canceled\":\(canceled),\"Created\":\(created)")
    if version == .v37 {
      json.raw(",\"CancelReason\":")
      json.raw(JSONValue.string(cancelReason).serialized())
    }
    json.raw("}")
    return json.bytes
  }
}
