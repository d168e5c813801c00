import EtcdBase

/// Reads the body of one HTTP/1.1 message, with any framing.
struct HTTP1Body {
  private enum State {
    case none
    case length(Int)
    case chunkSize
    case chunkData(Int)
    case chunkEnd
    case trailers
    case untilClose
  }
  private var state = State.none
  /// The start of a size or trailer line whose end has not arrived.
  private var line = Bytes()
  private(set) var trailers = HeaderList()
  private(set) var isComplete = true

  init(_ body: HTTP1Syntax.Framing.Body) {
    switch body {
    case .none: return
    case .length(let count): state = .length(count)
    case .chunked: state = .chunkSize
    case .untilClose: state = .untilClose
    }
    isComplete = false
  }

  mutating func connectionEnded() { if case .untilClose = state { isComplete = true } }

  /// Removes the next piece from the start of `input`. Returns body bytes, or nil when it was framing.
  @_lifetime(copy input)
  mutating func next(_ input: inout ByteSpan) throws(HTTP1Fault) -> ByteSpan? {
    switch state {
    case .none: return nil
    case .untilClose: return input.take(input.count)
    case .length(let count):
      let piece = input.take(min(count, input.count))
      state = .length(count - piece.count)
      isComplete = piece.count == count
      return piece
    case .chunkData(let count):
      let piece = input.take(min(count, input.count))
      state = piece.count == count ? .chunkEnd : .chunkData(count - piece.count)
      return piece
    case .chunkSize, .chunkEnd, .trailers:
      try readLine(&input)
      return nil
    }
  }

  private mutating func readLine(_ input: inout ByteSpan) throws(HTTP1Fault) {
    let limit = if case .trailers = state { Limits.Request.headerBytes } else { Limits.Request.chunkLineBytes }
    let found = input.firstIndex(of: 0x0A)
    let count = found.map { $0 + 1 } ?? input.count
    guard line.count + count <= limit else { throw .badRequest }
    if found != nil, line.isEmpty { return try handle(ended: input.take(count)) }
    line.append(contentsOf: input.take(count))
    guard found != nil else { return }
    try exchange(&line, with: []).withSpan { (bytes) throws(HTTP1Fault) in
      try handle(ended: bytes)
    }
  }

  private mutating func handle(ended bytes: ByteSpan) throws(HTTP1Fault) {
    guard bytes.count >= 2, bytes[bytes.count - 2] == 0x0D else { throw .badRequest }
    let line = bytes.extracting(..<(bytes.count - 2))
    switch state {
    case .chunkSize:
      let size = try chunkSize(line)
      state = size > 0 ? .chunkData(size) : .trailers
    case .chunkEnd:
      guard line.count == 0 else { throw .badRequest }
      state = .chunkSize
    default:
      if line.count == 0 {
        isComplete = true
      } else {
        try HTTP1Syntax.field(line, into: &trailers)
      }
    }
  }

  /// Parses hex digits and ignores a chunk extension after them, which must not hold control characters.
  private func chunkSize(_ line: ByteSpan) throws(HTTP1Fault) -> Int {
    var (size, digits) = (0, 0)
    while digits < line.count, let digit = hexValue(line[digits]) {
      size = size << 4 | Int(digit)
      digits += 1
      // Fifteen digits cannot overflow.
      guard digits <= 15 else { throw .badRequest }
    }
    guard digits > 0 else { throw .badRequest }
    if digits == line.count { return size }
    guard [0x3B, 0x20, 0x09].contains(line[digits]) else { throw .badRequest }
    let rest = HTTP1Syntax.trimmed(line.extracting(digits...))
    guard rest.first ?? 0x3B == 0x3B, HTTP1Syntax.isValue(rest) else {
      throw .badRequest
    }
    return size
  }
}
