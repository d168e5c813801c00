/// Writes what the JSON functions need to know of messages and enums.
struct JSONEmitter {
  let schema: Schema

  func emit(_ message: ProtoMessage, into text: inout SourceText) {
    let oneof = message.oneofs.first.map { "oneof: \"\(goName($0))\", " } ?? ""
    text.line()
    text.block("extension \(message.swiftName): JSONMessage") { text in
      text.line("package static let descriptor = MessageDescriptor(\(oneof)[")
      text.indented { text in
        for field in message.fields.sorted(by: { $0.number < $1.number }) {
          text.line(emit(field))
        }
      }
      text.line("])")
    }
  }

  private func emit(_ field: ProtoField) -> String {
    let kind =
      switch field.type {
      case .message(let name): ".message(\(schema.swiftName(name)).self)"
      case .enumeration(let name): ".enumeration(\(schema.swiftName(name)).self)"
      default: ".\(field.type)"
      }
    let rule = field.oneof != nil ? ", .oneof" : field.isRepeated ? ", .repeated" : ""
    return "FieldDescriptor(\(field.number), \"\(field.name)\", \"\(field.jsonName)\", \(kind)\(rule)),"
  }

  func emit(_ item: ProtoEnum, into text: inout SourceText) {
    text.line()
    text.block("extension \(item.swiftPath): JSONEnum") { text in
      text.line("package static let jsonName = \"\(goName(of: item))\"")
      let names = item.cases.map { "(\"\($0.name)\", \($0.number))" }.joined(separator: ", ")
      text.line("package static let jsonNames: [(name: String, number: Int32)] = [\(names)]")
    }
  }

  /// `etcdserverpb.RangeRequest.SortOrder` → `etcdserverpb.RangeRequest_SortOrder`.
  private func goName(of item: ProtoEnum) -> String {
    let parts = item.fullName.split(separator: ".")
    return parts[0] + "." + parts.dropFirst().joined(separator: "_")
  }

  /// `target_union` → `TargetUnion`.
  private func goName(_ oneof: String) -> String { oneof.split(separator: "_").map(upperFirst).joined() }
}
