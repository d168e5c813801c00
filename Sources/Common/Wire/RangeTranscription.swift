import Base

/// Converts the encoded reply to a range or a deletion to JSON while it arrives, in pieces of whole fields.
package struct RangeTranscription {
  private let message: MessageDescriptor
  /// The field with the key-value pairs.
  private let list: (tag: UInt32, name: StaticString)
  private let printer = JSONPrinter()
  private var didBegin = false
  private var isInList = false

  package init(isDeletion: Bool = false) {
    message = isDeletion ? DeleteRangeResponse.descriptor : RangeResponse.descriptor
    list = isDeletion ? (3 << 3 | 2, "prev_kvs") : (2 << 3 | 2, "kvs")
  }

  /// Converts a piece. After an error, discard the output.
  package mutating func append(
    _ piece: UnsafeRawBufferPointer, to output: inout ByteWriter
  ) throws(DecodeError) {
    var reader = WireReader(piece)
    while true {
      let tag = try reader.tag()
      if tag == 0 { return }
      guard let field = message.field(tag) else {
        try reader.skip(tag)
        continue
      }
      if !didBegin { output.append(0x7b) }
      didBegin = true
      if tag == list.tag {
        try pair(&reader, to: &output)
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

  private mutating func pair(_ reader: inout WireReader, to output: inout ByteWriter) throws(DecodeError) {
    var inner = try reader.inner()
    if isInList {
      output.append(0x2c)
    } else {
      output.key(list.name)
      output.append(0x5b)
      isInList = true
    }
    try printer.object(KeyValue.descriptor, &inner, to: &output)
  }

  private mutating func closeList(_ output: inout ByteWriter) {
    if isInList { output.append(0x5d) }
    isInList = false
  }
}
