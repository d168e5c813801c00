import EtcdBase

/// Writes HTTP/1.1 heads and chunks in the layout of Go's net/http.
package enum HTTP1Writer {
  /// A reply's status line and fields: `headers` sorted by name, then `own`, the fields of the connection.
  static func replyHead(
    _ output: OutputBuffer, isHTTP10: Bool = false, _ status: Int, _ headers: HeaderList, date: Bytes,
    own: [(StaticString, String)]
  ) {
    output.append(isHTTP10 ? "HTTP/1.0 " : "HTTP/1.1 ")
    output.append(decimal: status)
    output.append(" ")
    output.append(reasonPhrase(status))
    output.append("\r\n")
    fields(output, headers)
    if !date.isEmpty, !headers.contains("date") {
      output.append("Date: ")
      output.append(date)
      output.append("\r\n")
    }
    end(output, own)
  }

  /// The last fields of a head, in the given order, and the empty line.
  private static func end(_ output: OutputBuffer, _ own: [(StaticString, String)]) {
    for (name, value) in own {
      output.append(name)
      output.append(": ")
      output.append(value)
      output.append("\r\n")
    }
    output.append("\r\n")
  }

  /// Fields sorted by name, as Go writes its header map; equal names keep their order.
  static func fields(_ output: OutputBuffer, _ headers: HeaderList) {
    guard !headers.isEmpty else { return }
    headers.withRawFields { list in
      withScratch(repeating: Place(ByteSpan(), 0), count: headers.count) { places in
        for index in 0..<headers.count {
          let place = Place(list.name(index), index)
          var position = index
          while position > 0, places[position - 1].comesAfter(place, in: list) {
            places[position] = places[position - 1]
            position -= 1
          }
          places[position] = place
        }
        for position in places.indices {
          let place: Place = places[position]
          field(output, list.name(place.index), list.value(place.index))
        }
      }
    }
  }

  /// A field that is being sorted.
  private struct Place {
    /// The first eight bytes, as a number: most names differ there.
    let start: UInt64
    let index: Int

    init(_ name: ByteSpan, _ index: Int) {
      self.index = index
      start =
        name.count >= 8
        ? name.bigEndian(UInt64.self, at: 0)
        : name.reduce(0) { $0 << 8 | UInt64($1) } << UInt64(64 - 8 * name.count)
    }

    func comesAfter(_ other: Place, in list: HeaderList.RawFields) -> Bool {
      start == other.start ? compareBytes(list.name(index), list.name(other.index)) > 0 : start > other.start
    }
  }

  private static func field(
    _ output: OutputBuffer, _ name: ByteSpan, _ value: ByteSpan
  ) {
    output.append(count: name.count + value.count + 4) { writer in
      writeCapitalized(name, to: &writer)
      writer.bigEndian(UInt16(0x3A20))
      writer.raw(value)
      writer.bigEndian(UInt16(0x0D0A))
    }
  }

  /// Gives a name Go's capitals: at its start and after each dash. It converts eight bytes at a time.
  @inline(__always)
  private static func writeCapitalized(_ name: ByteSpan, to writer: inout FixedWriter) {
    let ones: UInt64 = 0x0101_0101_0101_0101
    // The high bit of a byte is set if it follows a dash.
    var carry: UInt64 = 0x80 << 56
    @inline(__always) func capitalized(_ word: UInt64) -> UInt64 {
      let low: UInt64 = word & (ones * 0x7F)
      let dashes: UInt64 = ~((low ^ (ones * 0x2D)) &+ ones * 0x7F | word) & (ones * 0x80)
      let letters: UInt64 = (low &+ ones * 0x1F) & ~(low &+ ones * 0x05) & ~word
      defer { carry = dashes << 56 }
      return word ^ ((dashes >> 8 | carry) & letters) >> 2
    }
    var rest: ByteSpan = name
    while rest.count >= 8 { writer.bigEndian(capitalized(rest.take(8).bigEndian(UInt64.self, at: 0))) }
    if rest.count >= 4 {
      let word: UInt32 = rest.take(4).bigEndian(UInt32.self, at: 0)
      writer.bigEndian(UInt32(capitalized(UInt64(word) << 32) >> 32))
      carry = word & 0xFF == 0x2D ? 0x80 << 56 : 0
    }
    while let byte = rest.first {
      writer.byte(carry != 0 && byte &- 0x61 < 26 ? byte & 0xDF : byte)
      carry = byte == 0x2D ? 1 : 0
      rest.take(1)
    }
  }

  static func chunk(_ output: OutputBuffer, _ bytes: ByteSpan) {
    guard bytes.count > 0 else { return }
    output.append(hex: bytes.count)
    output.append("\r\n")
    output.append(bytes)
    output.append("\r\n")
  }

  /// Appends a chunk whose content `encode` appends, and returns its length. That is known only afterwards, so it gets leading zeros.
  static func chunk(to output: inout ByteWriter, _ encode: (inout ByteWriter) -> Void) -> Int {
    let (start, width) = (output.count, 8)
    output.append("00000000\r\n" as StaticString)
    encode(&output)
    let length = output.count - start - width - 2
    output.overwrite(at: start, count: width) { digits in
      for place in (0..<width).reversed() {
        digits.byte(("0123456789abcdef" as StaticString).raw[length >> (4 * place) & 15])
      }
    }
    // An empty chunk would end the body.
    if length == 0 { output.truncate(to: start) } else { output.append("\r\n" as StaticString) }
    return length
  }

  static func lastChunk(_ output: OutputBuffer, _ trailers: HeaderList) {
    output.append("0\r\n")
    fields(output, trailers)
    output.append("\r\n")
  }

  /// A request line and its fields: `Host`, then `request.headers` sorted by name, then `own`.
  static func requestHead(_ output: OutputBuffer, _ request: Request, own: [(StaticString, String)]) {
    output.append(request.method)
    output.append(" ")
    output.append(request.path)
    output.append(" HTTP/1.1\r\nHost: ")
    output.append(request.authority)
    output.append("\r\n")
    fields(output, request.headers)
    end(output, own)
  }

  /// Go's reply to input that is not a valid request. The connection closes after it.
  static func refusal(_ output: OutputBuffer, _ fault: HTTP1Fault) {
    var text = "\(fault.status) \(reasonPhrase(fault.status))"
    output.append("HTTP/1.1 ")
    if fault.status != 501, !fault.detail.isEmpty { text += ": \(fault.detail)" }
    output.append(text)
    output.append("\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n")
    output.append(fault.status == 501 ? fault.detail : text)
  }
}
