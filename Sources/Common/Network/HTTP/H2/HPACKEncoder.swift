import EtcdBase

/// Encodes the header fields for one peer. Fields that are sent again later take one or two bytes then.
struct HPACKEncoder {
  private var table = HPACKTable<Entry>()
  /// The smallest size of the table since the last block; nil if it has not changed. The peer must learn of it even if the table has
  /// grown again (RFC 7541, 4.2).
  private var smallestCapacity: Int?
  /// The numbers of the fields of a successful gRPC reply; 0 before the first.
  private var replyType = 0
  private var okStatus = 0
  private var okMessage = 0

  /// The names and values of the entries, in their order. They share one array, so a look-up needs no reference counting.
  private var texts: Bytes = []
  /// Bytes that were dropped from the beginning of `texts`.
  private var droppedBytes: Int = 0

  private struct Entry: HPACKEntry {
    var digest: UInt64
    /// Where the name begins in `texts`, the dropped bytes included. The value follows it.
    var start: Int
    var nameCount: Int32
    var valueCount: Int32
    static let none = Entry(digest: 0, start: 0, nameCount: 0, valueCount: 0)
    var tableBytes: Int { Int(nameCount + valueCount) + HPACK.entryOverhead }
  }

  /// The size that the peer allows.
  mutating func resize(to bytes: Int) {
    let wanted = min(bytes, Limits.HTTP2.fieldTableBytes)
    guard wanted != table.capacity else { return }
    smallestCapacity = min(smallestCapacity ?? wanted, wanted)
    table.resize(to: wanted)
  }

  /// Call it before the first field of each block.
  mutating func beginBlock(_ output: inout ByteWriter) {
    guard let smallest = smallestCapacity.take() else { return }
    if smallest < table.capacity { Self.append(smallest, prefix: 5, mark: 0x20, to: &output) }
    Self.append(table.capacity, prefix: 5, mark: 0x20, to: &output)
  }

  // MARK: Fields

  mutating func append(status: Int, to output: inout ByteWriter) {
    switch status {
    case 200: output.append(0x88)
    case 204: output.append(0x89)
    case 304: output.append(0x8B)
    case 400: output.append(0x8C)
    case 404: output.append(0x8D)
    case 500: output.append(0x8E)
    default:
      // `:status` has index 8, and the value is a literal.
      output.append(0x08)
      output.append(3)
      for divisor in [100, 10, 1] { output.append(UInt8(0x30 + status / divisor % 10)) }
    }
  }

  mutating func append(
    _ name: ByteSpan, _ value: ByteSpan, to output: inout ByteWriter
  ) {
    let digest = Self.digest(name, value)
    if let index = index(of: digest, name, value) {
      return Self.append(index, prefix: 7, mark: 0x80, to: &output)
    }
    let known = HPACKStaticIndex.find(name, value)
    if known.isWhole { return Self.append(known.index, prefix: 7, mark: 0x80, to: &output) }
    let isKept =
      !Self.varies(name, value)
      && name.count + value.count + HPACK.entryOverhead <= table.capacity / Self.largestShare
    if isKept {
      Self.append(known.index, prefix: 6, mark: 0x40, to: &output)
      add(digest, name, value)
    } else {
      Self.append(known.index, prefix: 4, mark: 0, to: &output)
    }
    if known.index == 0 { Self.append(text: name, to: &output) }
    Self.append(text: value, to: &output)
  }

  /// The fields of a successful gRPC reply and of its end, if the peer knows all of them by a number that fits into a byte.
  var knownReply: (status: UInt8, type: UInt8, grpcStatus: UInt8, grpcMessage: UInt8)? {
    // The first of them to be added is the first to leave the table.
    let oldest = min(replyType, okStatus, okMessage)
    let age = table.addedCount - oldest
    guard oldest > 0, age < table.count, age < 64, smallestCapacity == nil else { return nil }
    func byte(_ number: Int) -> UInt8 { 0x80 | UInt8(HPACK.staticCount + 1 + table.addedCount - number) }
    return (0x88, byte(replyType), byte(okStatus), byte(okMessage))
  }

  /// `content-type: application/grpc`.
  mutating func appendReplyType(to output: inout ByteWriter) {
    replyType = append(added: replyType, "content-type", "application/grpc", to: &output)
  }

  /// `grpc-status: 0` and an empty `grpc-message`.
  mutating func appendOK(to output: inout ByteWriter) {
    okStatus = append(added: okStatus, "grpc-status", "0", to: &output)
    okMessage = append(added: okMessage, "grpc-message", "", to: &output)
  }

  /// Appends a field that was the `number`th to be added; 0 if it was not. Returns its number afterwards.
  private mutating func append(
    added number: Int, _ name: StaticString, _ value: StaticString, to output: inout ByteWriter
  ) -> Int {
    let age = table.addedCount - number
    if number > 0, age < table.count {
      Self.append(HPACK.staticCount + 1 + age, prefix: 7, mark: 0x80, to: &output)
      return number
    }
    let before = table.addedCount
    append(name.raw, value.raw, to: &output)
    return table.addedCount > before ? table.addedCount : 0
  }

  /// Fields that hardly come twice with the same value would only displace others.
  private static func varies(_ name: ByteSpan, _ value: ByteSpan) -> Bool {
    return switch name.count {
    case 4: name.equals("date")
    case 12:
      name.equals("grpc-timeout") || name.equals("x-etcd-index") || name.equals("x-raft-index")
        || name.equals("grpc-message") && !value.isEmpty
    case 14: name.equals("content-length")
    default: false
    }
  }
  /// A field that would take more than this part of the table is not kept.
  private static let largestShare = 4

  // MARK: The table

  private func index(of digest: UInt64, _ name: ByteSpan, _ value: ByteSpan) -> Int? {
    texts.withSpan { texts in
      table.firstIndex { entry in
        guard entry.digest == digest else { return false }
        let start: Int = entry.start - droppedBytes
        let middle: Int = start + Int(entry.nameCount)
        return compareBytes(texts.extracting(start..<middle), name) == 0
          && compareBytes(
            texts.extracting(middle..<middle + Int(entry.valueCount)), value) == 0
      }
    }.map { HPACK.staticCount + 1 + $0 }
  }

  /// The field must fit into the table.
  private mutating func add(_ digest: UInt64, _ name: ByteSpan, _ value: ByteSpan) {
    table.add(
      Entry(
        digest: digest, start: droppedBytes + texts.count, nameCount: Int32(name.count),
        valueCount: Int32(value.count)))
    let evictedBytes: Int = table[table.count - 1].start - droppedBytes
    texts.removeFirst(evictedBytes)
    droppedBytes += evictedBytes
    texts += name
    texts += value
  }

  /// Differs for most fields. Looks at the lengths and the last bytes.
  private static func digest(_ name: ByteSpan, _ value: ByteSpan) -> UInt64 {
    func last(_ text: ByteSpan) -> UInt64 {
      if text.count >= 8 { return text.littleEndian(UInt64.self, at: text.count - 8) }
      return text.reduce(0) { $0 << 8 | UInt64($1) }
    }
    return (last(name) &* 0x9E37_79B9_7F4A_7C15) ^ last(value) ^ UInt64(name.count) << 56 ^ UInt64(value.count)
      << 40
  }

  // MARK: Bytes

  /// An integer in the last `prefix` bits of a byte that begins with `mark`, and in further bytes where it needs them (section 5.1).
  private static func append(_ value: Int, prefix: Int, mark: UInt8, to output: inout ByteWriter) {
    let most = (1 << prefix) - 1
    if value < most { return output.append(mark | UInt8(value)) }
    output.append(mark | UInt8(most))
    output.append(varint: UInt64(value - most))
  }

  private static func append(text: ByteSpan, to output: inout ByteWriter) {
    append(text.count, prefix: 7, mark: 0, to: &output)
    output.append(text)
  }
}

/// Finds fields and names in the static table.
enum HPACKStaticIndex {
  /// The indexes of all names of a length. Few names share it.
  private static let byLength: [[Int]] = {
    let longest = HPACK.staticFields.reduce(0) { max($0, $1.name.count) }
    return (0...longest).map { length in
      (1...HPACK.staticCount).filter { HPACK.staticFields[$0 - 1].name.count == length }
    }
  }()

  /// The index of the field, or of its name; 0 if the table has neither.
  static func find(
    _ name: ByteSpan, _ value: ByteSpan
  ) -> (index: Int, isWhole: Bool) {
    guard let first = name.first, name.count < byLength.count else { return (0, false) }
    var found = 0
    for index in byLength[name.count] where HPACK.staticFields[index - 1].name[0] == first {
      let field = HPACK.staticFields[index - 1]
      guard field.name.withSpan({ compareBytes($0, name) == 0 }) else { continue }
      // An empty value in the static table stands for a name alone, but an empty field is the same.
      if field.value.withSpan({ compareBytes($0, value) == 0 }) { return (index, true) }
      if found == 0 { found = index }
    }
    return (found, false)
  }
}
