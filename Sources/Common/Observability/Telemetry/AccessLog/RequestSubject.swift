import EtcdBase
import EtcdWire

/// What a v3 request is about, found in the first bytes of its body: a key, or a user who signs in. Never a value or a password.
enum RequestSubject: Equatable {
  case key(Bytes)
  case user(String)

  /// Nil if the request names neither, or not within its first bytes.
  ///
  /// - Parameter path: without the query.
  init?(path: String, isGRPC: Bool, bodyStart: Bytes) {
    if bodyStart.isEmpty { return nil }
    guard let found = isGRPC ? Self.ofCall(path, bodyStart) : Self.ofJSON(path, bodyStart) else { return nil }
    self = found
  }

  // MARK: gRPC

  /// Numbers of the fields that lead to the key, from the outermost message to the innermost. The first path that exists counts.
  private static let keyPaths: [String: [[UInt32]]] = [
    "/etcdserverpb.KV/Range": [[1]], "/etcdserverpb.KV/RangeStream": [[1]],
    "/etcdserverpb.KV/Put": [[1]], "/etcdserverpb.KV/DeleteRange": [[1]],
    // The key of the first comparison, else that of the first operation: a range, a put or a deletion.
    "/etcdserverpb.KV/Txn": [[1, 3], [2, 1, 1], [2, 2, 1], [2, 3, 1], [3, 1, 1], [3, 2, 1], [3, 3, 1]],
    "/etcdserverpb.Watch/Watch": [[1, 1]],
    "/v3lockpb.Lock/Lock": [[1]], "/v3lockpb.Lock/Unlock": [[1]],
    "/v3electionpb.Election/Campaign": [[1]], "/v3electionpb.Election/Leader": [[1]],
    "/v3electionpb.Election/Observe": [[1]],
    "/v3electionpb.Election/Proclaim": [[1, 1]], "/v3electionpb.Election/Resign": [[1, 1]],
  ]

  private static func ofCall(_ path: String, _ body: Bytes) -> RequestSubject? {
    // Five bytes precede the message. The first one is set if it is compressed.
    guard body.count > 5, body[0] == 0 else { return nil }
    return body.withSpan { bytes in
      let message = bytes.extracting(5...)
      if path == "/etcdserverpb.Auth/Authenticate" {
        guard let name = field(1, of: message) else { return nil }
        return .user(String(utf8: name))
      }
      for numbers in keyPaths[path] ?? [] {
        if let key = field(numbers, of: message) { return .key(Bytes(key)) }
      }
      return nil
    }
  }

  /// The innermost field. The message may be cut off anywhere.
  @_lifetime(copy message)
  private static func field(_ numbers: [UInt32], of message: ByteSpan) -> ByteSpan? {
    var content = message
    for number in numbers {
      guard let inner = field(number, of: content) else { return nil }
      content = inner
    }
    return content
  }

  @_lifetime(copy message)
  private static func field(_ number: UInt32, of message: ByteSpan) -> ByteSpan? {
    var reader = WireReader(message)
    do throws(DecodeError) {
      while true {
        let tag = try reader.tag()
        if tag == 0 { return nil }
        if tag == number << 3 | 2 { break }
        try reader.skip(tag)
      }
      let length = try reader.varint()
      let rest = message.extracting(last: reader.remaining)
      return rest.prefix(Int(clamping: length))
    } catch { return nil }
  }

  // MARK: JSON

  private static func ofJSON(_ path: String, _ body: Bytes) -> RequestSubject? {
    guard path.hasPrefix("/v3") else { return nil }
    if path.hasSuffix("/auth/authenticate") {
      return text("\"name\"", in: body).map { .user(String(utf8: $0)) }
    }
    // A key that is cut off still shows its beginning. Only a single character in the last group decodes to nothing.
    guard let text = text("\"key\"", in: body)?.prefix(while: { $0 != UInt8(ascii: "=") }) else { return nil }
    let whole = text.dropLast(text.count % 4 == 1 ? 1 : 0)
    do throws(Base64.Malformed) { return .key(try Base64.decodeAnyForm(String(utf8: whole))) } catch {
      return nil
    }
  }

  /// The text after the first occurrence of a member's name.
  private static func text(_ name: StaticString, in body: Bytes) -> ArraySlice<UInt8>? {
    guard let found = body.firstRange(of: Bytes(name.raw)) else { return nil }
    let rest = body[found.upperBound...].drop { $0 == 0x3A || $0 == 0x20 }
    guard rest.first == 0x22 else { return nil }
    return rest.dropFirst().prefix { $0 != 0x22 }
  }
}
