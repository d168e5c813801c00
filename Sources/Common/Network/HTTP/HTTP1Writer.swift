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
      withUnsafeTemporaryAllocation(of: Place.self, capacity: headers.count) { places in
        for index in 0..<headers.count {
          let place = Place(list.name(index), index)
          var position = index
          while position > 0, places[position - 1].comesAfter(place, in: list) {
            places[position] = places[position - 1]
            position -= 1
          }
          places[position] = place
        }
        for place in places.prefix(headers.count) {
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

    init(_ name: UnsafeRawBufferPointer, _ index: Int) {
      self.index = index
      start =
        name.count >= 8
        ? UInt64(bigEndian: name.loadUnaligned(as: UInt64.self))
        : name.reduce(0) { $0 << 8 | UInt64($1) } << UInt64(64 - 8 * name.count)
    }

    func comesAfter(_ other: Place, in list: HeaderList.RawFields) -> Bool {
      start == other.start ? compareBytes(list.name(index), list.name(other.index)) > 0 : start > other.start
    }
  }

  private static func field(
    _ output: OutputBuffer, _ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
  ) {
    output.append(count: name.count + value.count + 4) { memory in
      guard let bytes = memory.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
      memory.copyMemory(from: name)
      capitalise(bytes, count: name.count)
      bytes[name.count] = 0x3A
      bytes[name.count + 1] = 0x20
      UnsafeMutableRawBufferPointer(rebasing: memory[(name.count + 2)...]).copyMemory(from: value)
      bytes[memory.count - 2] = 0x0D
      bytes[memory.count - 1] = 0x0A
    }
  }

  /// Gives a name Go's capitals: at its start and after each dash.
  private static func capitalise(_ name: UnsafeMutablePointer<UInt8>, count: Int) {
    var next: UnsafeMutablePointer<UInt8> = name
    let end: UnsafeMutablePointer<UInt8> = name + count
    while next < end {
      if next.pointee &- 0x61 < 26 { next.pointee &= 0xDF }
      while next < end, next.pointee != 0x2D { next += 1 }
      next += 1
    }
  }

  static func chunk(_ output: OutputBuffer, _ bytes: UnsafeRawBufferPointer) {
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
    let digits = output.part(at: start, count: width)
    for place in 0..<width {
      digits[width - 1 - place] = ("0123456789abcdef" as StaticString).raw[length >> (4 * place) & 15]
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
