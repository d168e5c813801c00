import EtcdBase

/// Compression of header fields in HTTP/2 (RFC 7541): what both directions share.
enum HPACK {
  struct Field: Sendable {
    let name: Bytes
    let value: Bytes
    /// gRPC's clients change this field with each call, so it is kept apart from the others.
    let isTimeout: Bool

    init(name: Bytes, value: Bytes) {
      self.name = name
      self.value = value
      isTimeout = name.count == HPACK.timeoutName.count && name == HPACK.timeoutName
    }
  }

  static let timeoutField: StaticString = "grpc-timeout"
  static let timeoutName = Bytes(timeoutField.raw)
  static let entryOverhead = 32
  /// Indexes up to this one mean the static table, later ones the dynamic one.
  static let staticCount = 61

  /// Appendix A. Index 1 is the first.
  static let staticFields: [Field] = [
    (":authority", ""), (":method", "GET"), (":method", "POST"), (":path", "/"), (":path", "/index.html"),
    (":scheme", "http"), (":scheme", "https"), (":status", "200"), (":status", "204"), (":status", "206"),
    (":status", "304"), (":status", "400"), (":status", "404"), (":status", "500"), ("accept-charset", ""),
    ("accept-encoding", "gzip, deflate"), ("accept-language", ""), ("accept-ranges", ""), ("accept", ""),
    ("access-control-allow-origin", ""), ("age", ""), ("allow", ""), ("authorization", ""),
    ("cache-control", ""),
    ("content-disposition", ""), ("content-encoding", ""), ("content-language", ""), ("content-length", ""),
    ("content-location", ""), ("content-range", ""), ("content-type", ""), ("cookie", ""), ("date", ""),
    ("etag", ""), ("expect", ""), ("expires", ""), ("from", ""), ("host", ""), ("if-match", ""),
    ("if-modified-since", ""), ("if-none-match", ""), ("if-range", ""), ("if-unmodified-since", ""),
    ("last-modified", ""), ("link", ""), ("location", ""), ("max-forwards", ""), ("proxy-authenticate", ""),
    ("proxy-authorization", ""), ("range", ""), ("referer", ""), ("refresh", ""), ("retry-after", ""),
    ("server", ""), ("set-cookie", ""), ("strict-transport-security", ""), ("transfer-encoding", ""),
    ("user-agent", ""), ("vary", ""), ("via", ""), ("www-authenticate", ""),
  ].map { Field(name: $0.0.bytes, value: $0.1.bytes) }

  /// Why a block cannot be decoded. Both tables may differ afterwards, so the connection must end.
  enum Failure: Error {
    case malformed
    /// The fields are so much larger than allowed that the rest is not decoded.
    case tooLarge
  }
}

/// Reads the parts of a block one after the other.
struct HPACKReader: ~Escapable {
  let bytes: ByteSpan
  private(set) var position = 0

  @_lifetime(copy bytes)
  init(_ bytes: ByteSpan) { self.bytes = bytes }

  var isAtEnd: Bool { position >= bytes.count }
  /// The first byte of the next part, which tells its kind. Only before the end.
  var next: UInt8 { bytes[position] }

  /// An integer whose first byte has `prefix` bits for it (section 5.1).
  @_lifetime(self: copy self)
  mutating func integer(prefix: Int) throws(HPACK.Failure) -> Int {
    guard position < bytes.count else { throw .malformed }
    let most = (1 << prefix) - 1
    var value = Int(bytes[position]) & most
    position += 1
    if value < most { return value }
    var shift = 0
    while position < bytes.count, shift <= 21 {
      let byte = bytes[position]
      position += 1
      value += Int(byte & 0x7F) << shift
      if byte < 0x80 { return value }
      shift += 7
    }
    throw .malformed
  }

  /// Where a text lies in the block.
  struct Text {
    var range: Range<Int>
    var isHuffman: Bool
  }

  mutating func text() throws(HPACK.Failure) -> Text {
    guard position < bytes.count else { throw .malformed }
    let isHuffman = next & 0x80 != 0
    let count = try integer(prefix: 7)
    guard count <= bytes.count - position else { throw .malformed }
    position += count
    return Text(range: position - count..<position, isHuffman: isHuffman)
  }

  /// The bytes from `start` to the present position.
  @_lifetime(copy self)
  func since(_ start: Int) -> ByteSpan { bytes.extracting(start..<position) }
}

/// What a dynamic table holds.
protocol HPACKEntry {
  /// What the field counts for in a table (section 4.1).
  var tableBytes: Int { get }
  /// Takes the place of an entry that has left the table, so that its memory is free.
  static var none: Self { get }
}

extension HPACK.Field: HPACKEntry {
  static let none = HPACK.Field(name: [], value: [])
  var tableBytes: Int { name.count + value.count + HPACK.entryOverhead }
}

/// The dynamic table of one direction: fields that were sent and may be referred to. The newest has index 0 here.
struct HPACKTable<Entry: HPACKEntry> {
  /// Oldest first. Those before `first` have left the table.
  private var entries: [Entry] = []
  private var first = 0
  private var byteCount = 0
  /// Fields added so far. A field's number is this count after its addition.
  var addedCount: Int = 0
  private(set) var capacity = Limits.HTTP2.fieldTableBytes

  var count: Int { entries.count - first }

  subscript(index: Int) -> Entry { _read { yield entries[entries.count - 1 - index] } }

  /// The index of the newest entry that passes.
  @inline(__always)
  func firstIndex(where passes: (Entry) -> Bool) -> Int? {
    let all: Span<Entry> = entries.span
    var place: Int = all.count
    while place > first {
      place &-= 1
      if passes(all[place]) { return all.count &- 1 &- place }
    }
    return nil
  }

  func number(at index: Int) -> Int { addedCount - index }

  mutating func add(_ entry: Entry) {
    addedCount += 1
    // A field that is larger than the table empties it (section 4.4).
    evict(until: capacity - entry.tableBytes)
    guard entry.tableBytes <= capacity else { return }
    entries.append(entry)
    byteCount += entry.tableBytes
  }

  mutating func resize(to bytes: Int) {
    capacity = bytes
    evict(until: bytes)
  }

  private mutating func evict(until limit: Int) {
    while byteCount > max(0, limit), first < entries.count {
      byteCount -= entries[first].tableBytes
      entries[first] = .none
      first += 1
    }
    if first >= 32 || first == entries.count {
      entries.removeFirst(first)
      first = 0
    }
  }
}
