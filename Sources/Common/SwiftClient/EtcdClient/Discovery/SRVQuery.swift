import NIOCore

struct SRVRecord: Equatable, Sendable {
  /// In lower case, without the final dot.
  var target: String
  var port: Int
}

/// A DNS query for SRV records, and the parser of its reply (RFC 1035 and RFC 2782).
struct SRVQuery: Sendable {
  enum Reply: Equatable, Sendable {
    /// Empty if the name or its records do not exist.
    case records([SRVRecord])
    /// The query must be repeated over TCP.
    case truncated
    case failure(code: Int)
  }

  private static let srvType: UInt16 = 33
  private static let headerBytes: Int = 12

  let message: ByteBuffer
  private let id: UInt16

  /// Nil if the name is not a valid domain name.
  init?(name: String, id: UInt16 = .random(in: 0 ... .max)) {
    let labels = name.split(separator: ".", omittingEmptySubsequences: false)
    guard name.utf8.count <= 253, labels.allSatisfy({ (1...63).contains($0.utf8.count) }) else { return nil }
    var message = ByteBuffer()
    // The flag asks for recursion, and there is one question.
    for field in [id, 0x0100, 1, 0, 0, 0] { message.writeInteger(field) }
    for label in labels {
      message.writeInteger(UInt8(label.utf8.count))
      message.writeSubstring(label)
    }
    message.writeMultipleIntegers(UInt8(0), Self.srvType, UInt16(1))
    self.id = id
    self.message = message
  }

  /// Nil if the message is malformed, or is not the reply to this query.
  func parse(_ received: ByteBuffer) -> Reply? {
    let whole = received.slice()
    var rest = whole
    guard
      let (id, flags, _, answers, _) = rest.readMultipleIntegers(
        as: (UInt16, UInt16, UInt16, UInt16, UInt32).self),
      id == self.id, flags & 0x8000 != 0
    else { return nil }
    if flags & 0x0200 != 0 { return .truncated }
    // Code 3 means that the name does not exist.
    guard flags & 0xF == 0 else { return flags & 0xF == 3 ? .records([]) : .failure(code: Int(flags & 0xF)) }
    guard rest.readSlice(length: message.readableBytes - Self.headerBytes) != nil else { return nil }
    var records: [SRVRecord] = []
    for _ in 0..<answers {
      guard Self.readName(&rest, in: whole) != nil,
        let (type, _, _, length) = rest.readMultipleIntegers(as: (UInt16, UInt16, UInt32, UInt16).self),
        var data = rest.readSlice(length: Int(length))
      else { return nil }
      guard type == Self.srvType else { continue }
      guard let (_, _, port) = data.readMultipleIntegers(as: (UInt16, UInt16, UInt16).self),
        let target = Self.readName(&data, in: whole)
      else { return nil }
      records.append(SRVRecord(target: target, port: Int(port)))
    }
    return .records(records)
  }

  /// - Parameter jumps: bounds the compression pointers, which could form a cycle.
  private static func readName(_ buffer: inout ByteBuffer, in whole: ByteBuffer, jumps: Int = 16) -> String? {
    var labels: [String] = []
    while labels.count < 128, let length: UInt8 = buffer.readInteger() {
      if length == 0 { return labels.joined(separator: ".") }
      if length >= 0xC0 {
        guard jumps > 0, let low: UInt8 = buffer.readInteger() else { return nil }
        let offset = Int(length & 0x3F) << 8 | Int(low)
        guard var tail = whole.getSlice(at: offset, length: whole.readableBytes - offset),
          let suffix = readName(&tail, in: whole, jumps: jumps - 1)
        else { return nil }
        return (labels + [suffix]).filter { !$0.isEmpty }.joined(separator: ".")
      }
      guard let label = buffer.readString(length: Int(length)) else { return nil }
      labels.append(label.lowercased())
    }
    return nil
  }
}
