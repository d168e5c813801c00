import EtcdBase

/// Converts a long encoded reply to JSON in pieces of whole fields. Its list of pairs or events may span many pieces.
package struct ReplyTranscription {
  private let message: MessageDescriptor
  private let printer = JSONPrinter()
  private var didBegin = false
  private var isInList = false

  /// The gateway must serve the method.
  package init(_ method: Method) { message = method.replyDescriptor }

  /// The length of the next piece. It ends with the field that reaches `byteCount` bytes, or with the reply.
  package static func pieceLength(of reply: ByteSpan, atLeast byteCount: Int) throws(DecodeError)
    -> Int
  {
    var reader: WireReader = WireReader(reply)
    while reader.remaining > max(0, reply.count - byteCount) { try reader.skip(try reader.tag()) }
    return reply.count - reader.remaining
  }

  /// Converts a piece. After an error, discard the output.
  package mutating func append(
    _ piece: ByteSpan, to output: inout ByteWriter
  ) throws(DecodeError) {
    var reader = WireReader(piece)
    while let field = try message.nextField(&reader) {
      if !didBegin { output.append(0x7b) }
      didBegin = true
      if field.rule == .repeated {
        try element(of: field, &reader, to: &output)
      } else {
        closeList(&output)
        try printer.member(field, of: message, &reader, to: &output)
      }
    }
  }

  package mutating func end(_ output: inout ByteWriter) {
    if !didBegin { output.append(0x7b) }
    closeList(&output)
    output.append(0x7d)
  }

  private mutating func element(
    of list: FieldDescriptor, _ reader: inout WireReader, to output: inout ByteWriter
  ) throws(DecodeError) {
    if isInList {
      output.append(0x2c)
    } else {
      output.key(list.name)
      output.append(0x5b)
      isInList = true
    }
    try printer.value(list.kind, &reader, to: &output)
  }

  private mutating func closeList(_ output: inout ByteWriter) {
    if isInList { output.append(0x5d) }
    isInList = false
  }
}
