import EtcdBase
import EtcdCLI
import EtcdWire

/// Prints a range page by page. The bytes are the same as for a single reply. A protobuf message may be split into parts: a parser
/// merges them.
package struct RangePages {
  private let printer: Printer
  private let hasHeader: Bool
  private var hasPairs: Bool = false

  /// Prints the header.
  package init(_ printer: Printer, header: ResponseHeader?) throws(Failure) {
    self.printer = printer
    hasHeader = header != nil
    switch printer.format {
    case .simple: break
    case .fields: Output.write(printer.headerFields(header))
    case .json: Output.write(Bytes(RangeResponse(header: header).json(.go).dropLast()))
    case .protobuf: Output.write(RangeResponse(header: header).encoded())
    case .table: throw printer.unsupported
    }
  }

  package mutating func add(_ pairs: [KeyValue]) {
    switch printer.format {
    case .simple, .table: printer.lines(pairs)
    case .fields: for pair in pairs { Output.write(printer.pairFields([pair])) }
    case .protobuf: Output.write(RangeResponse(kvs: pairs).encoded())
    case .json:
      for pair in pairs {
        Output.write(hasPairs ? "," : hasHeader ? ",\"kvs\":[" : "\"kvs\":[")
        Output.write(pair.json(.go))
        hasPairs = true
      }
    }
  }

  package func end(more: Bool, count: Int64) {
    let rest: RangeResponse = RangeResponse(more: more, count: count)
    switch printer.format {
    case .simple, .table: break
    case .fields: Output.write(rest.lastFields)
    case .protobuf: Output.write(rest.encoded())
    case .json:
      if hasPairs { Output.write("]") }
      if hasHeader || hasPairs, rest != RangeResponse() { Output.write(",") }
      Output.line(Bytes(rest.json(.go).dropFirst()))
    }
  }
}
