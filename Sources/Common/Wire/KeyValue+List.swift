import EtcdBase

extension [KeyValue] {
  /// The JSON of a list below `/kv/`, which `etcdctl follow --prefix` writes too.
  ///
  /// - Parameter next: the link to the next page, if there is one.
  package func listText(next: String? = nil) -> Bytes {
    var writer = JSONWriter(escapesHTML: false)
    var isFirst: Bool = true
    writer.member("kvs", &isFirst)
    writer.array(self) { $0.writeListEntry(to: &$1) }
    if let next {
      writer.member("next", &isFirst)
      writer.string(next)
    }
    writer.raw("}\n" as StaticString)
    return writer.bytes
  }
}

extension KeyValue {
  fileprivate func writeListEntry(to writer: inout JSONWriter) {
    var isFirst: Bool = true
    func field(_ name: StaticString, or encodedName: StaticString, _ bytes: Bytes) {
      let text: String? = String(validating: bytes, as: UTF8.self)
      writer.member(text == nil ? encodedName : name, &isFirst)
      writer.string(text ?? Base64.encode(bytes))
    }
    func field(_ name: StaticString, _ number: Int64) {
      writer.member(name, &isFirst)
      writer.integer(number)
    }
    field("key", or: "key_base64", key)
    field("value", or: "value_base64", value)
    field("create_revision", createRevision)
    field("mod_revision", modRevision)
    field("version", version)
    writer.endObject(isFirst)
  }
}
