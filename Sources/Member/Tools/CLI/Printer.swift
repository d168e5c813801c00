import EtcdBase
import EtcdConfig

/// Prints results in the format of `--write-out`. As etcd 3.4: etcdctl/ctlv3/command/printer.go.
package struct Printer {
  package enum Format: String {
    /// Text for people and shell scripts.
    case simple
    /// Lines of `"Name" : value`.
    case fields
    /// One line, as Go's encoding/json prints the structs of clientv3. Their names differ from those of the protobuf messages.
    case json
    case protobuf
    case table
  }

  package static let formatFlag: CommandFlag = .text(
    "write-out", "set the output format (fields, json, protobuf, simple, table)", default: "simple",
    shorthand: "w")

  package let format: Format
  package var version: OutputVersion = .standard
  package var isHex: Bool = false
  package var valuesOnly: Bool = false

  package var unsupported: Failure { Failure(.badFeature, "\(format.rawValue) not supported as output format") }

  /// Throws unless the format is one of these. For commands that must refuse it before their work.
  package func require(_ formats: Format...) throws(Failure) {
    if !formats.contains(format) { throw unsupported }
  }

  /// Prints a result, given in each format that it has. Only the chosen one is computed. Throws if the result lacks it.
  package func show(
    fields: @autoclosure () -> String? = nil, json: @autoclosure () -> Bytes? = nil,
    protobuf: @autoclosure () -> Bytes? = nil, table: @autoclosure () -> String? = nil, simple: () -> Void
  ) throws(Failure) {
    let bytes: Bytes?
    switch format {
    case .simple: return simple()
    case .fields: bytes = fields()?.bytes
    case .json: bytes = json().map { $0 + [0x0A] }
    case .protobuf: bytes = protobuf()
    case .table: bytes = table()?.bytes
    }
    guard let bytes else { throw unsupported }
    Output.write(bytes)
  }

  /// Prints a result that has columns. The simple format joins them with commas.
  package func show(
    _ header: [String], _ rows: [[String]], fields: String, json: Bytes, protobuf: Bytes? = nil
  ) throws(Failure) {
    try show(fields: fields, json: json, protobuf: protobuf, table: Table.text(header, rows, version: version))
    {
      for row in rows { Output.line(row.joined(separator: ", ")) }
    }
  }
}

/// Lines of the format `fields`. As etcd 3.4: etcdctl/ctlv3/command/printer_fields.go.
package func fieldLines(_ fields: KeyValuePairs<String, any CustomStringConvertible>) -> String {
  fields.map { "\"\($0.key)\" : \($0.value.description)\n" }.joined()
}
