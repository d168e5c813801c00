import EtcdBase

/// What has arrived of a frame, or of a block of fields, that is not complete.
struct H2FrameReader {
  static let preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".bytes

  /// A DATA frame whose payload is arriving. It is passed on in pieces, so that it takes no memory.
  struct OpenData {
    var stream: Int32
    /// Payload bytes still to come, padding included.
    var left: Int
    var padding = 0
    /// The length of the padding comes first.
    var awaitsPadding: Bool
    var isEnd: Bool
    var hadBody = false
  }

  /// A block of fields that CONTINUATION frames complete.
  struct OpenBlock {
    var stream: Int32
    var isEnd: Bool
    var bytes: Bytes
    var frameCount = 0
  }

  private(set) var prefaceLeft: Int
  private var partial = Bytes()
  var data: OpenData?
  var block: OpenBlock?

  init(awaitsPreface: Bool) { prefaceLeft = awaitsPreface ? Self.preface.count : 0 }

  /// Bytes that are kept until the rest arrives.
  var keptBytes: Int { partial.count + (block?.bytes.count ?? 0) }

  var isInFields: Bool {
    if block != nil { return true }
    return partial.count > 3
      && (partial[3] == H2FrameHead.Kind.headers || partial[3] == H2FrameHead.Kind.continuation)
  }

  var hasPartialFrame: Bool { !partial.isEmpty }

  /// Takes the client's preface from the input. False if it is another one.
  mutating func takePreface(_ input: inout ByteSpan) -> Bool {
    let count = min(prefaceLeft, input.count)
    let start = Self.preface.count - prefaceLeft
    guard input.take(count).equals(Bytes(Self.preface[start..<(start + count)])) else { return false }
    prefaceLeft -= count
    return true
  }

  /// The head of the incomplete frame; nil while it is incomplete itself.
  var partialHead: H2FrameHead? {
    partial.count < H2FrameHead.byteCount ? nil : partial.withSpan { H2FrameHead($0) }
  }

  /// Adds input until the incomplete frame has `count` bytes. True if it has them.
  mutating func fill(to count: Int, from input: inout ByteSpan) -> Bool {
    partial.fill(to: count, from: &input)
  }

  /// Removes the collected frame.
  mutating func takePartial() -> Bytes { exchange(&partial, with: []) }
}
