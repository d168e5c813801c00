import EtcdBase
import EtcdSettings
import EtcdWire

/// The messages of OpenTelemetry's trace service. The field numbers are those of `opentelemetry.proto.trace.v1`.
enum OTLP {
  static let exportPath: String = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"

  /// One element of `ScopeSpans.spans`, so that a batch is a concatenation.
  static func encode(_ span: TraceSpan, end: Instant) -> Bytes {
    func unixTime(_ time: Instant) -> UInt64 { UInt64(clamping: time.nanoseconds &+ span.origin.wallOffset) }
    var out = FieldWriter()
    out.message(2) { out in
      out.message(1) {
        $0.raw(span.context.traceHigh.bigEndian)
        $0.raw(span.context.traceLow.bigEndian)
      }
      out.message(2) { $0.raw(span.context.spanID.bigEndian) }
      if !span.origin.state.isEmpty { out.text(3, span.origin.state) }
      if span.parentID != 0 { out.message(4) { $0.raw(span.parentID.bigEndian) } }
      out.text(5, span.name)
      out.integer(6, span.kind.rawValue)
      out.fixed(7, unixTime(span.start))
      out.fixed(8, unixTime(end))
      for (name, value) in span.attributes { out.attribute(9, name, value) }
      for (name, time) in span.events {
        out.message(11) {
          $0.fixed(1, unixTime(time))
          $0.text(2, name)
        }
      }
      guard let failure = span.failure else { return }
      out.message(15) { status in
        status.text(2, failure)
        status.integer(3, errorStatus)
      }
    }
    return out.bytes
  }

  private static let errorStatus: UInt64 = 2

  /// An `ExportTraceServiceRequest`.
  static func request(spans: Bytes, _ settings: TracingSettings) -> Bytes {
    var out = FieldWriter()
    out.message(1) { resourceSpans in
      resourceSpans.message(1) { resource in
        resource.attribute(1, "service.name", .text(settings.serviceName))
        if !settings.instanceID.isEmpty {
          resource.attribute(1, "service.instance.id", .text(settings.instanceID))
        }
      }
      resourceSpans.message(2) { scopeSpans in
        scopeSpans.message(1) { $0.text(1, "go.etcd.io/etcd") }
        scopeSpans.bytes += spans
      }
    }
    return out.bytes
  }

  /// `partial_success.rejected_spans` of an `ExportTraceServiceResponse`.
  static func rejectedSpans(in response: ByteSpan) throws(DecodeError) -> Int {
    var reader = WireReader(response)
    guard try reader.seek(tag: 1 << 3 | 2) else { return 0 }
    reader = WireReader(try reader.raw())
    return try reader.seek(tag: 1 << 3) ? Int(clamping: try reader.varint()) : 0
  }
}

extension WireReader {
  /// Skips to the content of the next field with this tag. Returns false if there is none.
  @_lifetime(self: copy self)
  package mutating func seek(tag wanted: UInt32) throws(DecodeError) -> Bool {
    while remaining > 0 {
      let found = try tag()
      if found == wanted { return true }
      try skip(found)
    }
    return false
  }
}

/// Writes protobuf fields whose sizes are not known in advance, unlike `WireWriter`. Field numbers must be below 16.
private struct FieldWriter {
  var bytes: Bytes = []

  init() { bytes.reserveCapacity(512) }

  mutating func raw(_ value: UInt64) { bytes.append(bigEndian: value.byteSwapped) }

  mutating func integer(_ field: UInt8, _ value: UInt64) {
    bytes.append(field << 3)
    insert(varint: value, at: bytes.count)
  }

  mutating func fixed(_ field: UInt8, _ value: UInt64) {
    bytes.append(field << 3 | 1)
    raw(value.littleEndian)
  }

  mutating func text(_ field: UInt8, _ text: String) { message(field) { $0.bytes += text.utf8 } }

  mutating func message(_ field: UInt8, _ write: (inout FieldWriter) -> Void) {
    bytes.append(field << 3 | 2)
    let start = bytes.count
    write(&self)
    insert(varint: UInt64(bytes.count - start), at: start)
  }

  mutating func attribute(_ field: UInt8, _ name: String, _ value: TraceSpan.Value) {
    message(field) { pair in
      pair.text(1, name)
      pair.message(2) { out in
        switch value {
        case .text(let text): out.text(1, text)
        case .flag(let flag): out.integer(2, flag ? 1 : 0)
        case .integer(let number): out.integer(3, UInt64(bitPattern: number))
        case .real(let number): out.fixed(4, number.bitPattern)
        }
      }
    }
  }

  private mutating func insert(varint value: UInt64, at offset: Int) {
    if value < 0x80 { return bytes.insert(UInt8(value), at: offset) }
    bytes.insert(contentsOf: Bytes(encoding: WireSize.varint(value)) { $0.varint(value) }, at: offset)
  }
}
