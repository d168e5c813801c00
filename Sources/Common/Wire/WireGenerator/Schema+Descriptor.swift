import EtcdBase

// Reads what protoc has parsed. The numbers of fields are those of google/protobuf/descriptor.proto. Numbers in a path name the
// same fields: [4, 2, 2, 0] is the first field (2) of the third message (4).

extension Schema {
  /// `request`: a CodeGeneratorRequest.
  init(_ request: Record) {
    files = request.records(15).map(ProtoFile.init).sorted { $0.name < $1.name }
    for file in files {
      for message in file.messages { messages[message.fullName] = message }
      for item in file.enums + file.messages.flatMap(\.enums) { enums[item.fullName] = item }
    }
  }
}

extension ProtoFile {
  fileprivate init(_ record: Record) {
    let directives = Directives(record.records(9).first)
    name = String(record.text(1).dropLast(".proto".count))
    package = record.text(2)
    isProto3 = record.text(12) == "proto3"
    hasJSON = directives.has("swift-json", at: [2])
    for (index, message) in record.records(4).enumerated() {
      messages.append(ProtoMessage(message, at: [4, index], of: self, directives))
    }
    for (index, item) in record.records(5).enumerated() {
      enums.append(ProtoEnum(item, at: [5, index], of: self, inside: nil, directives))
    }
    for (index, service) in record.records(6).enumerated() {
      services.append(ProtoService(service, at: [6, index], of: self, directives))
    }
  }
}

extension ProtoMessage {
  fileprivate init(_ record: Record, at path: [Int], of file: ProtoFile, _ directives: Directives) {
    let name = record.text(1)
    fullName = file.package + "." + name
    swiftName = directives.value("swift", at: path) ?? name
    isProto3 = file.isProto3
    oneofs = record.records(8).map { $0.text(1) }
    for (index, field) in record.records(2).enumerated() {
      fields.append(ProtoField(field, at: path + [2, index], oneofs: oneofs, directives))
    }
    for (index, item) in record.records(4).enumerated() {
      enums.append(ProtoEnum(item, at: path + [4, index], of: file, inside: self, directives))
    }
  }
}

extension ProtoField {
  fileprivate init(_ record: Record, at path: [Int], oneofs: [String], _ directives: Directives) {
    name = record.text(1)
    jsonName = record.text(10)
    number = record.number(3)
    type = FieldType(record)
    isRepeated = record.number(4) == 3
    oneof = record.has(9) ? oneofs[record.number(9)] : nil
    isOptional = directives.has("swift-optional", at: path)
    isIndirect = directives.has("swift-indirect", at: path)
  }
}

extension FieldType {
  fileprivate init(_ record: Record) {
    // protoc writes a full name with a leading dot.
    let name = String(record.text(6).dropFirst())
    switch record.number(5) {
    case 3: self = .int64
    case 4: self = .uint64
    case 5: self = .int32
    case 8: self = .bool
    case 9: self = .string
    case 11: self = .message(name)
    case 12: self = .bytes
    case 13: self = .uint32
    case 14: self = .enumeration(name)
    case let type: broken("field \(record.text(1)) has type \(type), which wiregen does not know")
    }
  }
}

extension ProtoEnum {
  fileprivate init(
    _ record: Record, at path: [Int], of file: ProtoFile, inside message: ProtoMessage?,
    _ directives: Directives
  ) {
    let name = record.text(1)
    fullName = (message?.fullName ?? file.package) + "." + name
    swiftPath = (message.map { $0.swiftName + "." } ?? "") + (directives.value("swift", at: path) ?? name)
    prefix = directives.value("swift-prefix", at: path) ?? ""
    cases = record.records(2).map { ($0.text(1), $0.number(2)) }
  }
}

extension ProtoService {
  fileprivate init(_ record: Record, at path: [Int], of file: ProtoFile, _ directives: Directives) {
    fullName = file.package + "." + record.text(1)
    for (index, method) in record.records(2).enumerated() {
      let paths = directives.value("post", at: path + [2, index]) ?? ""
      methods.append(
        ProtoMethod(
          name: method.text(1), request: String(method.text(2).dropFirst()),
          response: String(method.text(3).dropFirst()), streamsRequests: method.flag(5),
          streamsResponses: method.flag(6), paths: paths.split(separator: " ").map(String.init)))
    }
  }
}
