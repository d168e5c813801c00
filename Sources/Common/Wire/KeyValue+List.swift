import EtcdBase

extension [KeyValue] {
  /// The JSON of a list below `/kv/`, which `etcdctl follow --prefix` writes too.
  ///
  /// - Parameter next: the link to the next page, if there is one.
  package func listText(next: String? = nil) -> Bytes {
    JSONValue(["kvs": .array(map(\.listEntry)), "next": next.map { .string($0) }]).serialized(
      escapesHTML: false)
      + [0x0A]
  }
}

extension KeyValue {
  fileprivate var listEntry: JSONValue {
    .object([
      Self.field("key", key), Self.field("value", value), .init("create_revision", .integer(createRevision)),
      .init("mod_revision", .integer(modRevision)), .init("version", .integer(version)),
    ])
  }

  private static func field(_ name: String, _ bytes: Bytes) -> JSONValue.Member {
    if let text = String(validating: bytes, as: UTF8.self) {
      .init(name, .string(text))
    } else {
      .init(name + "_base64", .string(Base64.encode(bytes)))
    }
  }
}
