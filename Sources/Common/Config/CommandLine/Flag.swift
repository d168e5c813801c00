import EtcdBase

/// One flag of a program or command: a row of its table. `Target` is the type that stores the values.
package struct Flag<Target: Sendable>: Sendable {
  package var name: String
  /// A second, shorter name: `w` of `-w`, or `corrupt-check-time` of `experimental-corrupt-check-time`.
  package var shorthand: String?
  package var kind: Kind
  /// In the form that the command line accepts.
  package var defaultText: String
  package var help: String
  package var traits: FlagTraits

  package init(
    _ name: String, _ kind: Kind, _ defaultText: String, _ help: String, shorthand: String? = nil,
    _ traits: FlagTraits = []
  ) {
    self.name = name
    self.kind = kind
    self.defaultText = defaultText
    self.help = help
    self.shorthand = shorthand
    self.traits = traits
  }

  /// The same setting, as another command line spells it.
  func spelled(name: String? = nil, kind: Kind? = nil, default text: String? = nil, help: String? = nil) -> Flag
  {
    Flag(name ?? self.name, kind ?? self.kind, text ?? defaultText, help ?? self.help, traits)
  }

  package typealias Path<Value> = WritableKeyPath<Target, Value> & Sendable

  /// How a value is parsed, and the property that stores it.
  package enum Kind: Sendable {
    case text(any Path<String>)
    /// One of these words.
    case choice(any Path<String>, [String])
    case bool(any Path<Bool>)
    case int(any Path<Int>)
    case int64(any Path<Int64>)
    /// Go's `uint` or `uint64`. A value above `Int.max` is stored as `Int.max`.
    case uint(any Path<Int>, goType: String = "uint")
    case uint32(any Path<UInt32>)
    /// A whole number of milliseconds or seconds.
    case time(any Path<TimeSpan>, unit: TimeSpan)
    /// A number with a unit: `1m30s`.
    case duration(any Path<TimeSpan>)
    case urls(any Path<[EndpointURL]>)
    /// The origins of web pages, or `*` for all.
    case origins(any Path<[String]>)
    /// Words separated by commas, in their order.
    case list(any Path<[String]>)
    /// Words separated by commas, sorted and without duplicates. The configuration file holds `[]string` or `string`.
    case uniqueList(any Path<[String]>, goType: String)
    /// One word for each use of the flag.
    case repeated(any Path<[String]>)
    /// The old `--ca-file`: sets the trusted CA and requires client certificates.
    case trustedCA(any Path<TLSFiles>)
    /// `InitialCorruptCheck=true,LeaseCheckpoint=false`.
    case featureGates(any Path<FeatureGates>)
    /// Accepted for compatibility, without effect.
    case ignored
  }

  /// `--x` alone means true.
  package var isSwitch: Bool {
    switch kind {
    case .bool, .ignored: true
    default: false
    }
  }

  var isTime: Bool {
    switch kind {
    case .time, .duration: true
    default: false
    }
  }

  package func applyDefault(to target: inout Target) {
    if case .repeated = kind { return }
    do throws(InvalidFlagValue) { try set(defaultText, on: &target) } catch {
      broken("default \(defaultText) of --\(name): \(error.reason)")
    }
  }
}

/// Name of a flag's environment variable: `ETCD_DATA_DIR` for `data-dir`. As etcd 3.4: pkg/flags/flag.go, FlagToEnv.
package func variableName(_ prefix: String, flag: String) -> String {
  prefix + "_" + flag.uppercased().replacing("-", with: "_")
}

/// `reason` is worded as the dialect's Go library words it.
package struct InvalidFlagValue: Error, Equatable {
  package let reason: String
}

extension Flag {
  /// Parses a value from the command line or an environment variable, and stores it.
  ///
  /// - Parameter isRepeated: the command line has set this flag before.
  package func set(
    _ text: String, on target: inout Target, _ dialect: FlagDialect = .go, isRepeated: Bool = false
  ) throws(InvalidFlagValue) {
    let text: String = bytes(inSize: text) ?? text
    switch kind {
    case .text(let path): target[keyPath: path] = text
    case .choice(let path, let words):
      guard words.contains(text) else { throw InvalidFlagValue(reason: "invalid value") }
      target[keyPath: path] = text
    case .bool(let path):
      target[keyPath: path] = try dialect.number { () throws(GoNumber.Failure) in try GoNumber.bool(text) }
    case .int(let path): target[keyPath: path] = Int(try dialect.int64(text))
    case .int64(let path): target[keyPath: path] = try dialect.int64(text)
    case .uint(let path, _): target[keyPath: path] = Int(clamping: try dialect.uint64(text))
    case .uint32(let path):
      // The error text is the same in both dialects. As etcd 3.4: pkg/flags/uint32.go.
      target[keyPath: path] = try FlagDialect.pflag.number { () throws(GoNumber.Failure) in
        try GoNumber.uint32(text)
      }
    case .time(let path, _)
    where name.hasPrefix("proxy-") && text.first?.isNumber == true && "smh".contains(text.suffix(1)):
      target[keyPath: path] = try dialect.duration(text)
    case .time(let path, let unit): target[keyPath: path] = try readTime(try dialect.uint64(text), unit)
    case .duration(let path): target[keyPath: path] = try dialect.duration(text)
    case .urls(let path):
      // An empty list keeps the former value. As etcd 3.4: pkg/flags/unique_urls.go.
      if !text.isEmpty { target[keyPath: path] = try readURLs(text) }
    case .origins(let path):
      target[keyPath: path] =
        text == "*" ? ["*"] : text.isEmpty ? [] : Set(try commaSeparated(text).map(readOrigin)).sorted()
    case .list(let path) where traits.contains(.keepsSpaces):
      target[keyPath: path] =
        text.isEmpty ? [] : text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    case .list(let path):
      let words: [String] = text.isEmpty ? [] : dialect == .pflag ? listedWords(text) : commaSeparated(text)
      target[keyPath: path] = isRepeated && dialect == .pflag ? target[keyPath: path] + words : words
    case .uniqueList(let path, _): target[keyPath: path] = Set(commaSeparated(text)).sorted()
    case .repeated(let path): target[keyPath: path].append(text)
    case .trustedCA(let path):
      if text.isEmpty { return }
      target[keyPath: path].trustedCAFile = text
      target[keyPath: path].requiresClientCertificate = true
    case .featureGates(let path): target[keyPath: path] = try FeatureGates(parsing: text)
    case .ignored: break
    }
  }

  /// The digits for a size with a unit, such as `8GB` or `1.5GiB`. Nil for other texts, and for flags that count no bytes.
  func bytes(inSize text: String) -> String? {
    name.hasSuffix("-bytes") ? parseSize(text).map { String($0) } : nil
  }

  /// The value in the form that the command line accepts.
  package func text(of target: Target) -> String {
    switch kind {
    case .text(let path), .choice(let path, _): target[keyPath: path]
    case .bool(let path): String(target[keyPath: path])
    case .int(let path), .uint(let path, _): String(target[keyPath: path])
    case .int64(let path): String(target[keyPath: path])
    case .uint32(let path): String(target[keyPath: path])
    case .time(let path, let unit): String(target[keyPath: path].nanoseconds / unit.nanoseconds)
    case .duration(let path): GoDuration.text(target[keyPath: path])
    case .urls(let path): target[keyPath: path].text
    case .origins(let path), .list(let path), .uniqueList(let path, _), .repeated(let path):
      target[keyPath: path].joined(separator: ",")
    case .featureGates(let path): target[keyPath: path].text
    case .trustedCA, .ignored: ""
    }
  }

  func copy(from source: Target, to target: inout Target) {
    func assign<Value>(_ path: WritableKeyPath<Target, Value>) { target[keyPath: path] = source[keyPath: path] }
    switch kind {
    case .text(let path), .choice(let path, _): assign(path)
    case .bool(let path): assign(path)
    case .int(let path), .uint(let path, _): assign(path)
    case .int64(let path): assign(path)
    case .uint32(let path): assign(path)
    case .time(let path, _), .duration(let path): assign(path)
    case .urls(let path): assign(path)
    case .origins(let path), .list(let path), .uniqueList(let path, _), .repeated(let path): assign(path)
    case .featureGates(let path): assign(path)
    case .trustedCA, .ignored: break
    }
  }

  /// The command-line form of a YAML list. Nil unless the flag takes comma-separated values, and the list has only such values.
  func text(ofList items: [JSONValue]) -> String? {
    switch kind {
    case .list, .uniqueList, .origins: break
    default: guard name == "join" else { return nil }
    }
    let words = items.compactMap { $0.string ?? $0.int64.map { String($0) } }.filter { !$0.contains(",") }
    return words.count == items.count ? words.joined(separator: ",") : nil
  }

  /// Name of the Go type, for errors about a configuration file.
  var goType: String {
    switch kind {
    case .text, .choice, .urls, .origins, .trustedCA, .featureGates, .ignored: "string"
    case .bool: "bool"
    case .int: "int"
    case .int64: "int64"
    case .uint(_, let goType), .uniqueList(_, let goType): goType
    case .uint32: "uint32"
    case .time: "uint"
    case .duration: "time.Duration"
    case .list, .repeated: "[]string"
    }
  }
}

/// Words between commas, without the quotation marks that env files and manifests leave around one of them or around all. Go's pflag
/// reads CSV; no word here has a comma of its own.
package func listedWords(_ text: String) -> [String] {
  commaSeparated(text).map { word in
    let rest: Substring = word.trimmingPrefix("\"")
    return trimmed(rest.hasSuffix("\"") ? rest.dropLast() : rest)
  }
}

/// In every list, spaces around an item are not part of it.
func commaSeparated(_ text: String) -> [String] {
  text.split(separator: ",", omittingEmptySubsequences: false).map(trimmed)
}

/// `SCHEME://HOST` with an optional port (RFC 6454).
private func readOrigin(_ text: String) throws(InvalidFlagValue) -> String {
  // This throws Go etcd's error.
  if !text.contains("://") { _ = try readURLs(text) }
  let origin: String = text.hasSuffix("/") ? String(text.dropLast()) : text
  let parts: [Substring] = origin.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
  guard parts.count == 2, !parts.contains(""),
    !parts[1].contains(where: { "/?#@*".contains($0) || $0.isWhitespace })
  else { throw InvalidFlagValue(reason: "\(goQuoted(text)) is not an origin such as https://app.example") }
  return origin
}

private func readTime(_ count: UInt64, _ unit: TimeSpan) throws(InvalidFlagValue) -> TimeSpan {
  let (nanoseconds, overflow) = Int64(clamping: count).multipliedReportingOverflow(by: unit.nanoseconds)
  guard !overflow else { throw InvalidFlagValue(reason: "value out of range") }
  return TimeSpan(nanoseconds: nanoseconds)
}

private func readURLs(_ text: String) throws(InvalidFlagValue) -> [EndpointURL] {
  do throws(EndpointURL.Failure) { return try EndpointURL.uniqueList(parsing: text) } catch {
    throw InvalidFlagValue(reason: error.text)
  }
}
