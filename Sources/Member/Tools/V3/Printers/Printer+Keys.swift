import EtcdBase
import EtcdCLI
import EtcdWire

extension Printer {
  func get(_ reply: RangeResponse) throws(Failure) {
    try show(reply, fields: reply.header.fields + reply.kvs.fields() + reply.lastFields) { lines(reply.kvs) }
  }

  func put(_ reply: PutResponse) throws(Failure) {
    try show(reply, fields: reply.header.fields + (reply.prevKv?.fields("Prev") ?? "")) {
      Output.line("OK")
      if let pair = reply.prevKv { lines([pair]) }
    }
  }

  func delete(_ reply: DeleteRangeResponse) throws(Failure) {
    let count: String = fieldLines(["Deleted": reply.deleted])
    try show(reply, fields: reply.header.fields + count + reply.prevKvs.fields("Prev")) {
      Output.line("\(reply.deleted)")
      lines(reply.prevKvs)
    }
  }

  /// The formats in lines print the replies of the operations one after another.
  func txn(_ reply: TxnResponse) throws(Failure) {
    let fields: String = reply.header.fields + fieldLines(["Succeeded": reply.succeeded])
    try show(reply, reply.succeeded ? "SUCCESS" : "FAILURE", fields: fields)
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

  func watch(_ reply: WatchResponse) throws(Failure) {
    // As clientv3: without the watch ID and the reason of a cancellation.
    var message: WatchResponse = reply
    (message.watchID, message.cancelReason, message.fragment) = (0, "", false)
    try show(
      fields: reply.header.fields + reply.events.map(\.fields).joined(), json: reply.clientJSON,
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
}

extension KeyValue {
  func fields(_ prefix: String = "") -> String {
    fieldLines([
      "\(prefix)Key": goQuoted(key), "\(prefix)CreateRevision": createRevision,
      "\(prefix)ModRevision": modRevision,
      "\(prefix)Version": version, "\(prefix)Value": goQuoted(value), "\(prefix)Lease": lease,
    ])
  }
}

extension [KeyValue] {
  func fields(_ prefix: String = "") -> String { map { $0.fields(prefix) }.joined() }
}

extension RangeResponse {
  var lastFields: String { fieldLines(["More": more, "Count": count]) }
}

extension KVEvent {
  var typeName: String { type == .delete ? "DELETE" : "PUT" }
  fileprivate var fields: String {
    fieldLines(["Type": typeName]) + (prevKv?.fields("Prev") ?? "") + (kv ?? KeyValue()).fields()
  }
}

extension WatchResponse {
  /// Written directly, not as a `JSONValue`: a watch may print many events.
  fileprivate var clientJSON: Bytes {
    var json: JSONWriter = JSONWriter()
    json.raw("{\"Header\":")
    json.raw((header ?? ResponseHeader()).json(.go))
    json.raw(",\"Events\":")
    // A response without a header comes from the client, not from the server. In Go its list of events is nil.
    if header == nil { json.null() } else { json.array(events) { $1.raw($0.json(.go)) } }
    json.raw(",\"CompactRevision\":\(compactRevision),\"Canceled\":\(canceled),\"Created\":\(created)}")
    return json.bytes
  }
}
