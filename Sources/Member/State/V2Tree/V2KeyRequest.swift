import EtcdBase
import EtcdWire

/// A request to `/v2/keys`, parsed from its method, path and form. As etcd 3.4: v2http/client.go, parseKeyRequest.
package struct V2KeyRequest: Sendable {
  /// The request for the store, with a path below `/1` and without a number.
  package private(set) var request: V2Request
  /// Replies to successful writes leave out the nodes.
  package private(set) var hidesNodes = false

  /// Keys of clients are below this path.
  package static let root = "/1"

  /// - Parameters:
  /// - path: the part behind `/v2/keys`, unescaped.
  /// - unixNow: nanoseconds since 1970, to which a TTL is added.
  package init(method: String, path: String, form: V2Form, unixNow: Int64) throws(V2Error) {
    if let fault = form.fault { throw V2Error(.invalidForm, cause: fault) }
    let place = (Self.root + "/" + path).cleanPath
    request = V2Request(method: method, path: place, val: form[.value] ?? "")
    request.prevIndex = try Self.index(form, .prevIndex)
    request.since = try Self.index(form, .waitIndex)
    request.recursive = try Self.flag(form, .recursive)
    request.sorted = try Self.flag(form, .sorted)
    request.wait = try Self.flag(form, .wait)
    request.dir = try Self.flag(form, .dir)
    request.quorum = try Self.flag(form, .quorum)
    request.stream = try Self.flag(form, .stream)
    if request.wait, method != "GET" {
      throw V2Error(.invalidField, cause: "\"wait\" can only be used with GET requests")
    }
    if form[.prevValue] == "" {
      throw V2Error(.previousValueRequired, cause: "\"prevValue\" cannot be empty")
    }
    request.prevValue = form[.prevValue] ?? ""
    hidesNodes = try Self.flag(form, .noValueOnSuccess)
    if form[.ttl] != "", let ttl = try Self.read(form[.ttl], Self.number, or: .ttlNotANumber, name: "\"ttl\"") {
      // Overflows as Go's does.
      request.expiration = unixNow &+ Int64(truncatingIfNeeded: ttl) &* 1_000_000_000
    }
    request.prevExist = try Self.read(form[.prevExist], GoNumber.bool, or: .invalidField, name: "prevExist")
    request.refresh = try Self.read(form[.refresh], GoNumber.bool, or: .invalidField, name: "refresh")
    if request.refresh == true { try Self.checkRefresh(form) }
    guard V2Path.parts(place).count <= Limits.V2.pathDepth else {
      throw V2Error(.invalidForm, cause: "a key may lie \(Limits.V2.pathDepth) directories deep")
    }
  }

  private static func checkRefresh(_ form: V2Form) throws(V2Error) {
    if let value = form[.value], !value.isEmpty {
      throw V2Error(.refreshValue, cause: "A value was provided on a refresh")
    }
    if (form[.ttl] ?? "").isEmpty { throw V2Error(.refreshTTLRequired, cause: "No TTL value set") }
  }

  private static func index(_ form: V2Form, _ field: V2Form.Field) throws(V2Error) -> UInt64 {
    try read(form[field], number, or: .indexNotANumber, name: "\"\(field.rawValue)\"") ?? 0
  }

  private static func flag(_ form: V2Form, _ field: V2Form.Field) throws(V2Error) -> Bool {
    try read(form[field], GoNumber.bool, or: .invalidField, name: "\"\(field.rawValue)\"") ?? false
  }

  private static func number(_ text: String) throws -> UInt64 { try GoNumber.uint64(text, base: 10) }

  /// Nil for a field that was not given. Go quotes the name of some fields in its error, and not that of others.
  private static func read<Value>(
    _ text: String?, _ parse: (String) throws -> Value, or code: V2Error.Code, name: @autoclosure () -> String
  ) throws(V2Error) -> Value? {
    guard let text else { return nil }
    guard let value = try? parse(text) else { throw V2Error(code, cause: "invalid value for \(name())") }
    return value
  }
}

// MARK: Answers, as clients see them

extension V2Event {
  /// The event as a line of JSON for clients, without the prefix of their keys.
  package func clientLine(hidesNodes: Bool = false) -> Bytes {
    var event = self
    // Go's copy for clients drops the refresh flag. See v2store/event.go, Clone.
    event.isRefresh = false
    var writer = JSONWriter()
    if hidesNodes, [.set, .compareAndSwap, .create, .update].contains(action) {
      writer.raw("{\"action\":")
      writer.string(action.rawValue)
      writer.raw("}")
    } else {
      event.node.trimKeys()
      event.previous?.trimKeys()
      event.write(to: &writer)
    }
    writer.raw(0x0a)
    return writer.bytes
  }

  /// Reads a line that a member sent to a client. Nil if it is no event.
  ///
  /// - Parameter index: the store's index, from the reply's header. Events of a watch have none.
  package init?(clientLine line: Bytes, index: UInt64? = nil) {
    guard let json = try? JSONValue(parsing: line) else { return nil }
    self.init(json)
    node.extendKeys()
    previous?.extendKeys()
    if let index { etcdIndex = index }
  }
}

extension V2NodeView {
  fileprivate mutating func trimKeys() {
    key = V2Path.trimmed(key, prefix: V2KeyRequest.root)
    for index in nodes.indices { nodes[index].trimKeys() }
  }

  fileprivate mutating func extendKeys() {
    key = V2KeyRequest.root + key
    for index in nodes.indices { nodes[index].extendKeys() }
  }
}

extension V2Error {
  /// The cause has the path that clients know.
  package var forClient: V2Error {
    V2Error(code, cause: V2Path.trimmed(cause, prefix: V2KeyRequest.root), index: index)
  }
}
