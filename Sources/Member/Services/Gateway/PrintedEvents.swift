import EtcdBase
import EtcdWire

/// The JSON of the watch events that were printed last, so that the streams of a crowd copy it. It depends only on the encoded events,
/// which are compared in full, so no stream can get anything that it was not sent.
struct PrintedEvents {
  private struct Entry {
    /// Events precede these in their response.
    let isContinuation: Bool
    let encoded: Bytes
    let text: Bytes
    /// The state after the text.
    let reply: ReplyTranscription

    var byteCount: Int { encoded.count + text.count }
  }

  /// The tag of `WatchResponse.events`, which is the last field.
  private static var eventsTag: UInt8 { 0x5a }

  /// The oldest first.
  private var entries: [Entry] = []
  /// Bytes of encoded events that were printed rather than copied.
  private(set) var printedBytes: Int = 0

  /// Appends whole fields of a `WatchResponse`, as `reply.append` does.
  mutating func append(_ piece: ByteSpan, of reply: inout ReplyTranscription, to output: inout ByteWriter)
    throws(DecodeError)
  {
    let headCount: Int = try Self.headCount(of: piece)
    try reply.append(piece.extracting(..<headCount), to: &output)
    let events: ByteSpan = piece.extracting(headCount...)
    guard !events.isEmpty, reply.didBegin else { return try reply.append(events, to: &output) }
    let isContinuation: Bool = reply.isInList
    for entry in entries where entry.isContinuation == isContinuation && entry.encoded.count == events.count {
      guard entry.encoded.withSpan({ $0.equals(events) }) else { continue }
      reply = entry.reply
      return output.append(entry.text)
    }
    let start: Int = output.count
    try reply.append(events, to: &output)
    printedBytes += events.count
    let text: Bytes = output.withSpan { Bytes($0.extracting(start...)) }
    keep(Entry(isContinuation: isContinuation, encoded: Bytes(events), text: text, reply: reply))
  }

  /// The bytes before the first event. They differ from watcher to watcher.
  private static func headCount(of piece: ByteSpan) throws(DecodeError) -> Int {
    var reader: WireReader = WireReader(piece)
    while reader.remaining > 0, piece[piece.count - reader.remaining] != eventsTag {
      try reader.skip(try reader.tag())
    }
    return piece.count - reader.remaining
  }

  private mutating func keep(_ entry: Entry) {
    guard entry.byteCount <= Limits.Watch.keptPrintedBytes else { return }
    entries.append(entry)
    while entries.count > Limits.Watch.keptPrintedPieces
      || entries.reduce(0, { $0 + $1.byteCount }) > Limits.Watch.keptPrintedBytes
    {
      entries.removeFirst()
    }
  }
}
