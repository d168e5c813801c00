/// Keeps the passwords in flags out of logs and debug endpoints.
package enum SecretFlags {
  /// The value of a flag, with its password replaced by asterisks.
  package static func redacted(_ value: String, of flag: String) -> String {
    switch flag {
    case "discovery-password": "***"
    case "discovery-user", "mirror-user":
      value.contains(":") ? value.prefix { $0 != ":" } + ":***" : value
    case "discovery", "discovery-proxy", "join": redacted(url: value)
    default: value
    }
  }

  /// A command line without its passwords, whether they follow an equals sign or are arguments of their own.
  package static func redacted(_ arguments: [String]) -> [String] {
    func name(_ word: Substring) -> String { word.hasPrefix("-") ? String(word.drop { $0 == "-" }) : "" }
    return zip([""] + arguments, arguments).map { previous, argument in
      let shown = redacted(argument, of: name(previous[...]))
      guard let sign = shown.firstIndex(of: "=") else { return shown }
      return shown[...sign] + redacted(String(shown[sign...].dropFirst()), of: name(shown[..<sign]))
    }
  }

  /// A URL, with or without a scheme, with its password replaced by asterisks.
  package static func redacted(url: String) -> String {
    let authority = url[(url.firstRange(of: "://")?.upperBound ?? url.startIndex)...].prefix { $0 != "/" }
    guard let end = authority.lastIndex(of: "@"), let colon = authority[..<end].firstIndex(of: ":") else {
      return url
    }
    return "\(url[...colon])***\(url[end...])"
  }
}
