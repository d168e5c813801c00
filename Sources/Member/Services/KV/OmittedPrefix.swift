import EtcdBase
import EtcdHTTP
import EtcdWire

/// The header fields with which a proxy asks a member to omit a namespace from the keys of a reply. gRPC sends the length of a message
/// first, so a proxy that removes the prefix itself must buffer the whole reply.
///
/// The member decides for each reply, and confirms in the reply's head. The request travels in `Proxy-Authenticate`, because that field
/// is hop-by-hop: every etcd proxy removes it from its clients' requests. No proxy therefore
/// receives, or caches, shortened keys that it has not asked for. The field grants nothing, so a member accepts it from any client.
package enum OmittedPrefix {
  package static var confirmation: String { "x-etcd-omitted" }
  private static var request: String { "proxy-authenticate" }
  private static var scheme: String { "Etcd-Omit" }

  package static func request(byteCount: Int, in fields: inout HeaderList) {
    fields.add(request, scheme + " " + String(byteCount))
  }

  /// Nil if the field is missing or malformed.
  fileprivate static func requestedBytes(in fields: HeaderList) -> Int? {
    guard let words = fields[request]?.cut(at: " "), words.0 == scheme, let count = Int32(words.1), count > 0
    else { return nil }
    return Int(count)
  }
}

extension ServerCall {
  /// Grants a proxy's request, if there is one, and returns the number of bytes that the reply must then omit from every key. Replies
  /// that are known to be short do without it, because the confirmation would cost more than it saves.
  func agreeToOmitPrefix() -> Int {
    if let context { return context.hiddenKeyBytes }
    guard json == nil, let count = OmittedPrefix.requestedBytes(in: exchange.headers) else { return 0 }
    if !exchange.replyFields.contains(OmittedPrefix.confirmation) {
      exchange.replyFields.add(OmittedPrefix.confirmation, "prefix")
    }
    return count
  }
}

extension TxnResponse {
  /// Whether it may contain key-values.
  var mayHaveKeys: Bool {
    responses.contains {
      if case .responsePut(let put) = $0.response, case nil = put.prevKv { false } else { true }
    }
  }

  mutating func omitFromKeys(byteCount: Int) {
    guard byteCount > 0 else { return }
    func shortened(_ pair: KeyValue) -> KeyValue {
      var pair = pair
      if pair.key.count >= byteCount { pair.key.removeFirst(byteCount) }
      return pair
    }
    for index in responses.indices {
      switch responses[index].response {
      case .responseRange(var inner)?:
        inner.kvs = inner.kvs.map(shortened)
        responses[index].response = .responseRange(inner)
      case .responsePut(var inner)?:
        inner.prevKv = inner.prevKv.map(shortened)
        responses[index].response = .responsePut(inner)
      case .responseDeleteRange(var inner)?:
        inner.prevKvs = inner.prevKvs.map(shortened)
        responses[index].response = .responseDeleteRange(inner)
      case .responseTxn(var inner)?:
        inner.omitFromKeys(byteCount: byteCount)
        responses[index].response = .responseTxn(inner)
      case nil: break
      }
    }
  }
}
