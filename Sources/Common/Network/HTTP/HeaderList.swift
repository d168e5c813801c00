import EtcdBase

/// An ordered list of header fields. All names and values share one buffer.
///
/// Names are in lower case, as in HTTP/2; the HTTP/1.1 writer capitalises them as Go does. A list that is emptied and filled
/// again allocates nothing.
package struct HeaderList: Sendable, ExpressibleByDictionaryLiteral {
  fileprivate struct Field {
    var start: Int32
    /// Where the name ends and the value begins.
    var middle: Int32
    var end: Int32
    /// See `HeaderList.tag`.
    var tag: UInt32

    var name: Range<Int32> { start..<middle }
    var value: Range<Int32> { middle..<end }

    func moved(by distance: Int32) -> Field {
      Field(start: start + distance, middle: middle + distance, end: end + distance, tag: tag)
    }
  }
  private var storage = Bytes()
  private var fields: [Field] = []

  package init() {}
  /// One field for each value.
  package init(_ name: String, values: [String]) {
    for value in values { add(name, value) }
  }
  package init(dictionaryLiteral elements: (String, String)...) {
    for (name, value) in elements { add(name, value) }
  }

  package var count: Int { fields.count }
  package var isEmpty: Bool { fields.isEmpty }
  /// Names and values together.
  var textBytes: Int { storage.count }
  /// Size as HTTP/2 counts it, in bytes: names, values and 32 per field.
  package var listBytes: Int { storage.count + 32 * fields.count }

  /// `name` must be in lower case.
  package mutating func add(_ name: String, _ value: String) {
    name.withSpan { n in
      value.withSpan { v in add(name: n, value: v) }
    }
  }

  /// Reserves memory for that many fields and bytes, so that adding them does not allocate.
  package mutating func reserve(fields count: Int, bytes: Int) {
    fields.reserveCapacity(fields.count + count)
    storage.reserveCapacity(storage.count + bytes)
  }

  package mutating func add(name: ByteSpan, value: ByteSpan) {
    // Reserve enough for a typical head: one allocation for its bytes and one for its fields.
    if fields.isEmpty { reserve(fields: 8, bytes: max(192, name.count + value.count)) }
    let start = Int32(storage.count)
    storage.append(contentsOf: name)
    let middle = Int32(storage.count)
    storage.append(contentsOf: value)
    fields.append(Field(start: start, middle: middle, end: Int32(storage.count), tag: Self.tag(of: name)))
  }

  /// Adds a field whose name may hold capitals.
  mutating func add(lowercasing name: ByteSpan, value: ByteSpan) {
    let start = storage.count
    add(name: name, value: value)
    for position in start..<(start + name.count) where storage[position] &- 0x41 < 26 {
      storage[position] |= 0x20
    }
  }

  /// Adds all fields of another list.
  package mutating func append(_ other: HeaderList) { append(other) { _ in true } }

  /// Adds the fields of another list whose names are wanted.
  package mutating func append(_ other: HeaderList, where isWanted: (ByteSpan) -> Bool) {
    other.withRawFields { list in
      // Neighbours are copied together: their bytes follow each other.
      var start = 0
      for index in 0..<other.count where !isWanted(list.name(index)) {
        append(list, start..<index)
        start = index + 1
      }
      append(list, start..<other.count)
    }
  }

  private mutating func append(_ list: RawFields, _ range: Range<Int>) {
    guard !range.isEmpty else { return }
    let first = list.fields[range.lowerBound].start
    let end = list.fields[range.upperBound - 1].end
    if fields.capacity == 0 { reserve(fields: max(8, range.count), bytes: max(192, Int(end - first))) }
    let distance = Int32(storage.count) - first
    storage.append(contentsOf: slice(list.bytes, first..<end))
    for index in range { fields.append(list.fields[index].moved(by: distance)) }
  }

  /// Appends `text` to the value of the last field.
  mutating func extendLast(_ text: ByteSpan) {
    guard let last = fields.indices.last else { return }
    storage.append(contentsOf: text)
    fields[last].end = Int32(storage.count)
  }

  package mutating func removeAll() {
    storage.removeAll(keepingCapacity: true)
    fields.removeAll(keepingCapacity: true)
  }

  /// Removes every field of this name.
  package mutating func remove(_ name: String) {
    guard let first: Int = index(of: name) else { return }
    var kept: Int = first
    var end: Int32 = fields[first].start
    for index in first + 1..<fields.count where !nameEquals(index, name) {
      let field: Field = fields[index]
      let text: Range<Int32> = field.start..<field.end
      // Not through `storage.mutableSpan`: Swift 6.3 then optimizes away the copy-on-write of `fields`.
      for place in 0..<text.count { storage[Int(end) + place] = storage[Int(text.lowerBound) + place] }
      fields[kept] = field.moved(by: end - text.lowerBound)
      (kept, end) = (kept + 1, end + Int32(text.count))
    }
    fields.removeLast(fields.count - kept)
    storage.removeLast(storage.count - Int(end))
  }

  /// Position of the first field of this name at or after `start`.
  package func index(of name: String, from start: Int = 0) -> Int? {
    name.withSpan { wanted -> Int? in
      let tag: UInt32 = Self.tag(of: wanted)
      let all: Span<Field> = fields.span
      var index: Int = max(0, start)
      while index < all.count {
        if all[index].tag == tag, slice(storage.span, all[index].name).equals(wanted) { return index }
        index &+= 1
      }
      return nil
    }
  }

  /// Few names have the same length and the same last letter, in either case.
  @inline(__always) private static func tag(of name: ByteSpan) -> UInt32 {
    UInt32(truncatingIfNeeded: name.count) << 8 | UInt32((name.last ?? 0) | 0x20)
  }

  package func contains(_ name: String) -> Bool { index(of: name) != nil }

  /// True if a field name begins with `prefix`, which must be in lower case.
  package func containsPrefix(_ prefix: StaticString) -> Bool {
    withRawFields { list in
      (0..<count).contains {
        list.name($0).starts(with: prefix)
      }
    }
  }

  /// The first value of this name as text.
  package subscript(name: String) -> String? { index(of: name).map { value(at: $0) } }

  /// All values of this name, in order.
  package func values(_ name: String) -> [String] {
    fields.indices.filter { nameEquals($0, name) }.map { value(at: $0) }
  }

  /// True if the first field of this name has exactly this value.
  package func has(_ name: String, _ value: String) -> Bool {
    guard let index = index(of: name) else { return false }
    return value.withSpan { wanted in
      withValue(at: index) { compareBytes($0, wanted) == 0 }
    }
  }

  package func name(at index: Int) -> String { withName(at: index) { String(utf8: $0) } }
  package func value(at index: Int) -> String { withValue(at: index) { String(utf8: $0) } }

  package func withName<R>(at index: Int, _ body: (ByteSpan) -> R) -> R {
    let range = fields[index].name
    return storage.withSpan { body(slice($0, range)) }
  }

  package func withValue<R>(at index: Int, _ body: (ByteSpan) -> R) -> R {
    let range = fields[index].value
    return storage.withSpan { body(slice($0, range)) }
  }

  /// Calls `body` with the value of the first field of this name, without copying it; nil if there is none.
  package func withValue<R>(_ name: String, _ body: (ByteSpan) -> R) -> R? {
    index(of: name).map { withValue(at: $0, body) }
  }

  /// Calls `body` with all fields, without copying them.
  func withRawFields<R>(_ body: (RawFields) -> R) -> R {
    body(RawFields(bytes: storage.span, fields: fields.span))
  }

  struct RawFields: ~Escapable {
    fileprivate let bytes: ByteSpan
    fileprivate let fields: Span<Field>

    @_lifetime(copy bytes, copy fields)
    fileprivate init(bytes: ByteSpan, fields: Span<Field>) {
      self.bytes = bytes
      self.fields = fields
    }

    @_lifetime(copy self)
    func name(_ index: Int) -> ByteSpan { slice(bytes, fields[index].name) }
    @_lifetime(copy self)
    func value(_ index: Int) -> ByteSpan { slice(bytes, fields[index].value) }
  }

  private func nameEquals(_ index: Int, _ name: String) -> Bool {
    return name.withSpan { wanted in
      withName(at: index) { compareBytes($0, wanted) == 0 }
    }
  }
}

@inline(__always) @_lifetime(copy bytes)
private func slice(_ bytes: ByteSpan, _ range: Range<Int32>) -> ByteSpan {
  bytes.extracting(Int(range.lowerBound)..<Int(range.upperBound))
}
