/// The messages, enums and services of all `.proto` files.
struct Schema {
  var files: [ProtoFile] = []
  /// By full proto name.
  var messages: [String: ProtoMessage] = [:]
  var enums: [String: ProtoEnum] = [:]

  /// The Swift name of a message or an enum.
  func swiftName(_ fullName: String) -> String {
    messages[fullName]?.swiftName ?? enums[fullName]?.swiftPath ?? fullName
  }
}

struct ProtoFile {
  /// File name without its ending.
  var name: String
  var package: String
  var isProto3: Bool
  /// Set by the directive `swift-json` after the package: the messages have a JSON form.
  var hasJSON: Bool
  var messages: [ProtoMessage] = []
  /// Enums outside of messages.
  var enums: [ProtoEnum] = []
  var services: [ProtoService] = []
}

struct ProtoMessage {
  var fullName: String
  /// The proto name, or that of the directive `swift: Name`.
  var swiftName: String
  var isProto3: Bool
  /// In the order of the file.
  var fields: [ProtoField] = []
  var oneofs: [String] = []
  var enums: [ProtoEnum] = []
}

struct ProtoEnum {
  var fullName: String
  /// The full Swift name, including the enclosing message. The directive `swift: Name` changes its last part.
  var swiftPath: String
  /// Set by the directive `swift-prefix: Text`: the prefix that Swift's case names omit.
  var prefix: String
  var cases: [(name: String, number: Int)] = []
  var swiftName: String { String(swiftPath.split(separator: ".").last ?? "") }
}

enum FieldType: Equatable {
  case int64, uint64, uint32, int32, bool, string, bytes
  /// The full proto name.
  case message(String)
  case enumeration(String)

  var isNumber: Bool {
    switch self {
    case .int64, .uint64, .uint32, .int32, .bool, .enumeration: true
    default: false
    }
  }
  var isMessage: Bool { if case .message = self { true } else { false } }
}

struct ProtoField {
  var name: String
  var jsonName: String
  var number: Int
  var type: FieldType
  var isRepeated: Bool
  var oneof: String?
  /// Set by the directive `swift-optional`: distinguishes absent from zero.
  var isOptional: Bool
  /// Set by the directive `swift-indirect`: stores the value of the oneof's case indirectly, which keeps the enum small.
  var isIndirect: Bool
  var swiftName: String { lowerCamel(name) }
}

struct ProtoService {
  var fullName: String
  var methods: [ProtoMethod] = []
}

struct ProtoMethod {
  var name: String
  /// Full proto names.
  var request: String
  var response: String
  var streamsRequests: Bool
  var streamsResponses: Bool
  /// Set by the directive `post: /path /alias`: the method's paths in the JSON gateway.
  var paths: [String]
}
