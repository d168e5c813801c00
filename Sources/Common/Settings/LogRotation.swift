import EtcdBase

/// The value of `--log-rotation-config-json`.
///
/// As etcd 3.5: embed/config_logging.go, setupLogRotation, which hands it to lumberjack.
package struct LogRotation: Hashable, Sendable {
  /// A file that would grow beyond this is full.
  package var maxBytes = 0
  /// Old files are removed after this time; zero keeps them.
  package var maxAge = TimeSpan.zero
  /// Old files that are kept; 0 keeps all.
  package var maxBackups = 0
  /// The names of old files hold the time in the local zone, not in UTC.
  package var usesLocalTime = false
  package var compresses = false

  package static let standardText =
    #"{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}"#

  package init() {}

  package init(parsing text: String) throws(ConfigFailure) {
    let json: JSONValue
    do throws(JSONError) { json = try JSONValue(parsing: text) } catch {
      throw .verifying("improperly formatted log rotation config: \(error.text)")
    }
    guard case .object(let members) = json else {
      throw Self.mismatch(json, "value of type embed.logRotationConfig")
    }
    var megabytes = 0
    for member in members {
      switch member.name.lowercased() {
      case "maxsize": megabytes = try Self.count(member)
      case "maxage": maxAge = .seconds(Int64(try Self.count(member)) * 86_400)
      case "maxbackups": maxBackups = try Self.count(member)
      case "localtime": usesLocalTime = try Self.flag(member)
      case "compress": compresses = try Self.flag(member)
      default:
        throw .verifying(
          "invalid log rotation config: unknown key \(goQuoted(member.name)); the keys are maxsize, maxage, maxbackups, "
            + "localtime and compress")
      }
    }
    maxBytes = (megabytes == 0 ? 100 : megabytes) * 1024 * 1024
  }

  /// Zero or more, and small enough to count bytes and seconds with.
  private static func count(_ member: JSONValue.Member) throws(ConfigFailure) -> Int {
    guard let count = member.value.integer(Int32.self) else { throw mismatch(member, "int") }
    guard (0...1_000_000).contains(count) else {
      throw .verifying("invalid log rotation config: \(member.name) must be a number from 0 to 1000000")
    }
    return Int(count)
  }

  private static func flag(_ member: JSONValue.Member) throws(ConfigFailure) -> Bool {
    guard case .bool(let value) = member.value else { throw mismatch(member, "bool") }
    return value
  }

  private static func mismatch(_ member: JSONValue.Member, _ type: String) -> ConfigFailure {
    mismatch(member.value, "struct field logRotationConfig.\(member.name) of type \(type)")
  }

  private static func mismatch(_ found: JSONValue, _ expected: String) -> ConfigFailure {
    .verifying("invalid log rotation config: json: cannot unmarshal \(found.typeName) into Go \(expected)")
  }
}
