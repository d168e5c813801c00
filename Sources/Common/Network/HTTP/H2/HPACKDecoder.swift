import EtcdBase

/// Decodes the header fields that one peer sends.
///
/// Clients repeat most heads, apart from gRPC's timeout. So a block is first described by an *outline*: the numbers of its table entries, and
/// its literals as they came. The decoder keeps the last blocks with their outlines, and decodes only those that are new.
struct HPACKDecoder: ~Copyable {
  private var table = HPACKTable<HPACK.Field>()
  private var known: [(outline: Bytes, block: FieldBlock)] = []
  /// The place in `known` that the next new block takes.
  private var nextPlace = 0
  private var outline = ByteWriter()
  private var scratch = Bytes()

  struct Result {
    var block: FieldBlock
    /// gRPC's timeout as text; nil without one.
    var timeout: Bytes?
  }

  /// Decodes a complete block. After a failure the connection must end.
  mutating func decode(_ bytes: ByteSpan, _ kind: FieldBlock.Kind) throws(HPACK.Failure) -> Result {
    if let result = try repeated(bytes, kind) { return result }
    return try decodeAll(bytes, kind)
  }

  /// Forgets the blocks, for a connection that is idle.
  mutating func trim() {
    known = []
    nextPlace = 0
    outline.removeAll(keeping: 0)
    scratch = []
  }

  /// Gives the newest entry this number, and drops the outlines, which use the former numbers.
  mutating func renumber(from number: Int) {
    table.addedCount = number
    trim()
  }

  /// A number that wrapped around would equal that of a static entry, and a head could be mistaken for another.
  mutating func renumberIfDue() {
    if table.addedCount >= Limits.HTTP2.lastFieldNumber { renumber(from: table.count) }
  }

  // MARK: Blocks that came before

  private enum Timeout {
    case none
    case entry(Bytes)
    /// To be added to the table if `name` is set.
    case literal(HPACKReader.Text, name: Bytes?)
  }

  /// The block, if it is known. Changes the table only by a new timeout, and only if the block is known.
  private mutating func repeated(
    _ bytes: ByteSpan, _ kind: FieldBlock.Kind
  ) throws(HPACK.Failure) -> Result? {
    if known.isEmpty || bytes.count > Limits.HTTP2.keptBlockBytes { return nil }
    var reader = HPACKReader(bytes)
    var timeout = Timeout.none
    // A new timeout moves the indexes behind it by one.
    var added = 0
    outline.removeAll()
    outline.append(kind.rawValue)
    while !reader.isAtEnd {
      let first = reader.next
      if first & 0x80 != 0 {
        let index = try reader.integer(prefix: 7)
        let place = index - HPACK.staticCount - 1 - added
        if index <= HPACK.staticCount {
          note(UInt32(index))
        } else if place < 0 || place >= table.count {
          return nil
        } else if !table[place].isTimeout {
          note(number(of: place))
        } else if case .none = timeout {
          timeout = .entry(table[place].value)
        } else {
          return nil
        }
        continue
      }
      let isAdded = first & 0xC0 == 0x40
      if !isAdded, first & 0xE0 == 0x20 { return nil }
      let index = try reader.integer(prefix: isAdded ? 6 : 4)
      let place = index - HPACK.staticCount - 1 - added
      if place >= 0 {
        guard place < table.count else { return nil }
        if table[place].isTimeout {
          guard case .none = timeout else { return nil }
          timeout = .literal(try reader.text(), name: isAdded ? table[place].name : nil)
          if isAdded { added = 1 }
          continue
        }
      }
      if isAdded { return nil }
      // The mark is no number of an entry.
      note(UInt32.max)
      note(place >= 0 ? number(of: place) : UInt32(index))
      let start = reader.position
      if index == 0 { _ = try reader.text() }
      _ = try reader.text()
      outline.append(reader.since(start))
    }
    guard let place = outline.withSpan({ place(ofKnown: $0) }) else { return nil }
    return Result(block: known[place].block, timeout: try settle(timeout, in: bytes))
  }

  private func place(ofKnown outline: ByteSpan) -> Int? {
    known.indices.first { place in
      known[place].outline.count == outline.count
        && known[place].outline.withSpan { compareBytes($0, outline) == 0 }
    }
  }

  private mutating func settle(_ timeout: Timeout, in block: ByteSpan) throws(HPACK.Failure) -> Bytes? {
    switch timeout {
    case .none: return nil
    case .entry(let value): return value
    case .literal(let text, let name):
      let value = try decoded(text, in: block)
      if let name { table.add(HPACK.Field(name: name, value: value)) }
      return value
    }
  }

  /// Names an entry of the table in the outline. Static ones have the numbers below.
  private func number(of place: Int) -> UInt32 {
    UInt32(truncatingIfNeeded: HPACK.staticCount + table.number(at: place))
  }

  @inline(__always) private mutating func note(_ number: UInt32) { outline.append(bigEndian: number) }

  // MARK: New blocks

  private mutating func decodeAll(
    _ bytes: ByteSpan, _ kind: FieldBlock.Kind
  ) throws(HPACK.Failure) -> Result {
    var reader = HPACKReader(bytes)
    var builder = FieldBlockBuilder(kind)
    var timeout: Bytes?
    // The outline has no place for a second timeout.
    var isRepeatable = true
    var mayResize = true
    outline.removeAll()
    outline.append(kind.rawValue)
    while !reader.isAtEnd {
      let first = reader.next
      if first & 0xE0 == 0x20 {
        let size = try reader.integer(prefix: 5)
        guard mayResize, size <= Limits.HTTP2.fieldTableBytes else { throw .malformed }
        table.resize(to: size)
        continue
      }
      mayResize = false
      let field = try readField(&reader, first)
      if timeout == nil, field.isTimeout {
        timeout = field.value
      } else {
        if field.isTimeout { isRepeatable = false }
        try builder.add(field)
      }
    }
    let block = FieldBlock(builder)
    if isRepeatable { keep(block, byteCount: builder.byteCount) }
    return Result(block: block, timeout: timeout)
  }

  private mutating func readField(_ reader: inout HPACKReader, _ first: UInt8) throws(HPACK.Failure)
    -> HPACK.Field
  {
    if first & 0x80 != 0 {
      let index = try reader.integer(prefix: 7)
      let field = try entry(index)
      if !field.isTimeout { note(outlineNumber(index)) }
      return field
    }
    let isAdded = first & 0xC0 == 0x40
    let index = try reader.integer(prefix: isAdded ? 6 : 4)
    let nameNumber = index == 0 ? 0 : outlineNumber(index)
    let start = reader.position
    let name = index == 0 ? try decoded(reader.text(), in: reader.bytes) : try entry(index).name
    let field = HPACK.Field(name: name, value: try decoded(reader.text(), in: reader.bytes))
    if isAdded {
      table.add(field)
      // If a peer repeats the block, it refers to the entry.
      if !field.isTimeout { note(number(of: 0)) }
    } else if !field.isTimeout {
      note(UInt32.max)
      note(nameNumber)
      outline.append(reader.since(start))
    }
    return field
  }

  private func entry(_ index: Int) throws(HPACK.Failure) -> HPACK.Field {
    if index > HPACK.staticCount {
      let place = index - HPACK.staticCount - 1
      guard place < table.count else { throw .malformed }
      return table[place]
    }
    guard index > 0 else { throw .malformed }
    return HPACK.staticFields[index - 1]
  }

  private func outlineNumber(_ index: Int) -> UInt32 {
    index <= HPACK.staticCount ? UInt32(index) : number(of: index - HPACK.staticCount - 1)
  }

  private mutating func decoded(_ text: HPACKReader.Text, in block: ByteSpan) throws(HPACK.Failure) -> Bytes {
    let bytes: ByteSpan = block.extracting(text.range)
    guard text.isHuffman else { return Bytes(bytes) }
    scratch.removeAll(keepingCapacity: true)
    try HPACKHuffman.decode(bytes, to: &scratch)
    return scratch.withSpan { Bytes($0) }
  }

  private mutating func keep(_ block: FieldBlock, byteCount: Int) {
    guard byteCount <= Limits.HTTP2.keptBlockBytes, outline.count <= Limits.HTTP2.keptBlockBytes else { return }
    if known.count < Limits.HTTP2.keptBlocks {
      known.append((outline.bytes, block))
    } else {
      known[nextPlace] = (outline.bytes, block)
      nextPlace = (nextPlace + 1) % known.count
    }
  }
}
