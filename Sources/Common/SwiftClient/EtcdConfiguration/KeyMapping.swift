import Configuration
import EtcdClient

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// Translates configuration keys to etcd keys, and stored text to typed values.
struct KeyMapping: Sendable {
  let prefix: String
  let secrets: SecretsSpecifier<String, String>

  var providerName: String { "EtcdProvider[\(prefix)]" }

  func encode(_ key: AbsoluteConfigKey) -> String { prefix + key.components.joined(separator: "/") }

  func lookup(_ key: AbsoluteConfigKey, _ type: ConfigType, entry: Etcd.KeyValue?) throws -> LookupResult {
    let name = encode(key)
    guard let value = entry?.value else { return LookupResult(encodedKey: name, value: nil) }
    // The message omits the value, which may be a secret.
    guard let content = Self.parse(value, as: type) else {
      throw EtcdError(.invalidData, "the value of \"\(name)\" is not of type \(type)")
    }
    return LookupResult(
      encodedKey: name, value: ConfigValue(content, isSecret: secrets.isSecret(key: name, value: value.string)))
  }

  private static func parse(_ value: Etcd.Bytes, as type: ConfigType) -> ConfigContent? {
    // A value that was put from a file or a pipe usually ends in a line feed.
    let text = trimmed(value.string[...])
    func elements<Element>(_ parse: (String) -> Element?) -> [Element]? {
      let parts = text.isEmpty ? [] : text.split(separator: ",", omittingEmptySubsequences: false).map(trimmed)
      let parsed = parts.compactMap(parse)
      return parsed.count == parts.count ? parsed : nil
    }
    return switch type {
    case .string: .string(value.string)
    case .bytes: .bytes(Array(value.data))
    case .int: Int(text).map(ConfigContent.int)
    case .double: Double(text).map(ConfigContent.double)
    case .bool: bool(text).map(ConfigContent.bool)
    case .stringArray: elements { $0 }.map(ConfigContent.stringArray)
    case .intArray: elements { Int($0) }.map(ConfigContent.intArray)
    case .doubleArray: elements { Double($0) }.map(ConfigContent.doubleArray)
    case .boolArray: elements(bool).map(ConfigContent.boolArray)
    case .byteChunkArray: elements { Data(base64Encoded: $0).map(Array.init) }.map(ConfigContent.byteChunkArray)
    }
  }

  private static func bool(_ text: String) -> Bool? {
    ["true": true, "yes": true, "1": true, "false": false, "no": false, "0": false][text.lowercased()]
  }

  private static func trimmed(_ text: Substring) -> String {
    var text = text.drop(while: \.isWhitespace)
    while text.last?.isWhitespace == true { text.removeLast() }
    return String(text)
  }
}
