import EtcdBase

/// Reads the configuration file: YAML or JSON with one key for each flag, and two maps for TLS.
///
/// As etcd 3.4: embed/config.go, configFromFile, and sigs.k8s.io/yaml, which decodes the file as JSON. Keys ignore case,
/// `null` keeps the default, and the first error is that of the first key in sorted order. Unlike 3.4, unknown keys are
/// logged, and every duration may have a unit.
struct ConfigFile {
  private(set) var settings = Settings.defaults
  private(set) var notes: [ConfigNote] = []
  /// Unknown keys that were meant to restrict a proxy.
  private(set) var ignoredRestrictions: [Restriction] = []
  /// The security settings at any place in the file.
  private(set) var security: [Restriction.Security] = []
  /// Known before the key `proxy` is stored, which is one of the last.
  private var isProxy: Bool = false

  private typealias Pair = (key: String, value: JSONValue)
  /// The keys that hold a map.
  private static let sections: [String] = [
    "client-transport-security", "peer-transport-security", "discovery-config", "socket-options",
  ]
  /// Flag names by key, where etcd 3.5 and 3.6 spell the key differently from the flag.
  private static let irregularKeys: [String: String] = [
    "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries"
  ]

  /// Overrides the defaults by the file. After a failure, `settings` has the values that precede the mistake.
  mutating func decode(_ bytes: Bytes) throws(ConfigFailure) {
    let root: JSONValue
    do throws(YAMLFailure) { root = try YAMLReader.read(bytes) } catch {
      throw .verifying("error converting YAML to JSON: \(error.text)")
    }
    var pairs = try Self.sortedPairs(root, "value of type embed.configYAML")
    security = Restriction.Security.inFile(root)
    let keys = Set(pairs.map { $0.key.lowercased() })
    // Of two names, the one of 3.6 counts.
    pairs.removeAll { pair in
      guard let later = MemberFlag.named(pair.key.lowercased())?.nameSince36 else { return false }
      return pair.key.lowercased() != later && keys.contains(later)
    }
    let isProxyKey = { (pair: Pair) in MemberFlag.named(pair.key.lowercased())?.file == .proxy }
    let joins = pairs.contains {
      $0.key.lowercased() == "join" && ![.null, .string(""), .array([])].contains($0.value)
    }
    isProxy = pairs.contains {
      $0.key.lowercased() == "proxy" && [.bool(true), .string("on"), .string("readonly")].contains($0.value)
    }
    for pair in pairs where !isProxyKey(pair) {
      do throws(ConfigFailure) { try read(pair) } catch {
        guard !joins, JoinSettings.memberFlags.contains(pair.key.lowercased()) else { throw error }
        notes.append(JoinSettings.noteOfUnused(pair.key))
      }
    }
    for pair in pairs where isProxyKey(pair) { try read(pair) }
    if settings.initialClusterState.isEmpty { settings.initialClusterState = "new" }
  }

  /// Of equal keys, the last one counts.
  private static func sortedPairs(_ map: JSONValue, _ expected: String) throws(ConfigFailure) -> [Pair] {
    if map.isNull { return [] }
    guard let pairs = map.members else { throw mismatch(map.typeName, expected) }
    let latest = Dictionary(pairs.map { ($0.name, $0.value) }) { $1 }
    return latest.sorted { compareBytes($0.key.bytes, $1.key.bytes) < 0 }.map { ($0.key, $0.value) }
  }

  private mutating func read(_ pair: Pair) throws(ConfigFailure) {
    let name = pair.key.lowercased()
    switch name {
    case "client-transport-security", "peer-transport-security": return try readTLS(name, pair.value)
    case "discovery-config":
      return try readSection(pair.value, path: name, "v3discovery.DiscoveryConfig", RegistrySettings.fileKeys)
    case "socket-options":
      return try readSection(
        pair.value, path: name, "transport.SocketOpts",
        ["reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address"])
    default: break
    }
    if let foreign = ForeignSetting("the key " + pair.key, key: name) {
      let text: String? = pair.value.isNull ? "" : try? ProxyFile.text(of: pair.value, for: foreign.flag)
      guard let text, foreign.isDefault(text) else { throw .bare(foreign.refusal) }
      return warn(foreign.warning)
    }
    switch MemberFlag.named(Self.irregularKeys[name] ?? name) {
    case let flag? where flag.file == .top:
      try store(pair.value, in: flag, "configYAML", path: name)
    case let flag? where flag.file == .proxy:
      try store(pair.value, in: flag, "configProxy", path: name)
    case .some(let flag):
      guard let (section, inner) = flag.file.tlsKey else { fallthrough }
      warn("key \(goQuoted(pair.key)) in the configuration file is ignored; write \(inner) under \(section)")
    case .none:
      let keys: [String] = MemberFlag.all.filter { $0.file == .top || $0.file == .proxy }.flatMap(\.names)
      warnUnknown(pair.key, among: keys + Self.sections)
      let value: String = pair.value.isNull ? "" : pair.value.string ?? String(utf8: pair.value.serialized())
      if let restriction = Restriction(pair.key, key: name, value: value) {
        ignoredRestrictions.append(restriction)
      }
    }
  }

  private mutating func readTLS(_ section: String, _ map: JSONValue) throws(ConfigFailure) {
    for (key, value) in try Self.sortedPairs(
      map, "struct field configYAML.\(section) of type embed.securityConfig")
    {
      let inner = key.lowercased()
      guard let flag = MemberFlag.all.first(where: { $0.file.tlsKey ?? ("", "") == (section, inner) }) else {
        let keys: [String] = MemberFlag.all.compactMap(\.file.tlsKey).filter { $0.section == section }.map(
          \.name)
        // Go etcd 3.5 has this key in both sections.
        if inner == "allowed-cn", ![.null, .string(""), .array([])].contains(value) {
          throw .bare(
            "allowed-cn under \(section) is not supported. Use allowed-hostname, or enable authentication")
        }
        warnUnknown(key, under: section, among: keys)
        continue
      }
      try store(value, in: flag, "securityConfig", path: "\(section).\(inner)")
    }
  }

  /// Reads a map, with the maps in it, whose keys stand for flags of other names. As etcd 3.5 and 3.6: embed/config.go.
  ///
  /// - Parameter flags: the flags by key; a dot precedes the key of an inner map.
  private mutating func readSection(
    _ map: JSONValue, path: String, _ type: String, _ flags: [String: String], under prefix: String = ""
  ) throws(ConfigFailure) {
    for (key, value) in try Self.sortedPairs(map, "struct field configYAML.\(path) of type \(type)") {
      let inner = prefix + key.lowercased()
      if let name = flags[inner], let flag = MemberFlag.named(name) {
        try store(value, in: flag, "configYAML", path: "\(path).\(inner)")
      } else if flags.keys.contains(where: { $0.hasPrefix(inner + ".") }) {
        try readSection(value, path: path, type, flags, under: inner + ".")
      } else {
        warnUnknown(inner, under: path, among: Array(flags.keys))
      }
    }
  }

  private mutating func warnUnknown(_ key: String, under section: String? = nil, among keys: [String]) {
    let place: String = section.map { " under \($0)" } ?? ""
    warn("unknown key \(goQuoted(key))\(place) in the configuration file is ignored\(didYouMean(key, keys))")
  }

  private mutating func warn(_ text: String) {
    notes.append(ConfigNote(level: .warning, package: "etcdmain", message: text))
  }

  /// - Parameters:
  ///   - structName: the Go type that errors name.
  ///   - path: the key, with its section.
  private mutating func store(
    _ value: JSONValue, in flag: MemberFlag, _ structName: String, path: String
  ) throws(ConfigFailure) {
    if value == .null { return }
    let goType = flag.flag.goType
    let field = "struct field \(structName).\(path) of type "
    let text: String
    switch (goType, value) {
    case ("string", .string(let word)): text = word
    case ("bool", .bool(let value)): text = String(value)
    case ("[]string", .array(let items)):
      try storeList(items, in: flag, field)
      settings.origins[flag.name] = .file(key: path)
      return
    case ("string", .array(let items)) where flag.name == "join":
      guard let list = flag.flag.text(ofList: items) else {
        throw .verifying("join: each item must be one peer URL")
      }
      text = list
    // A text in 3.4, a list since 3.5.
    case ("[]string", .string(let word)) where flag.file.tlsKey != nil: text = word
    case ("string", .number(let number))
    where flag.file == .proxy || flag.name == "force-new-cluster-bump-amount":
      text = number
    // YAML reads unquoted `on` and `off` as booleans. etcd 3.4 refuses them; we accept them.
    case ("string", .bool(let value)) where flag.file == .proxy: text = value ? "on" : "off"
    case ("string", _), ("bool", _), ("[]string", _): throw Self.mismatch(value.typeName, field + goType)
    case (_, .string(let word)) where flag.flag.bytes(inSize: word) != nil: text = word
    case (_, .string(let word))
    where flag.flag.isTime && word.first?.isNumber == true && word.last?.isLetter == true:
      text = try Self.time(word, for: flag, path: path)
    case (_, .number(let number)):
      if flag.name == "backup-retention" { settings.backup.isRetentionPlain = true }
      guard Self.fits(number, goType) else { throw Self.mismatch("number \(number)", field + goType) }
      if goType == "time.Duration" { try checkUnit(of: number, flag, path: path) }
      text = goType == "time.Duration" ? number + "ns" : number
    default: throw Self.mismatch(value.typeName, field + goType)
    }
    try store(text, in: flag, path: path)
  }

  /// A duration without a unit counts nanoseconds, as in Go etcd, so a small number is almost certainly a mistake. Go etcd accepts
  /// it, so it usually causes only a warning.
  private mutating func checkUnit(of number: String, _ flag: MemberFlag, path: String) throws(ConfigFailure) {
    guard let count = Int64(number), (1..<TimeSpan.milliseconds(1).nanoseconds).contains(count) else { return }
    let text =
      "\(path): \(number) has no unit, so it means nanoseconds. Add a unit, as in \(number)s or \(number)ms"
    switch flag.name {
    case "join-replace-after" where !isProxy: throw .verifying(text)
    // `BackupSettings` explains what it would delete.
    case "backup-retention": break
    default: warn(text)
    }
  }

  /// Converts a time with a unit into the form that the flag has on the command line.
  private static func time(_ word: String, for flag: MemberFlag, path: String) throws(ConfigFailure) -> String {
    guard let time: TimeSpan = try? GoDuration.parse(word) else {
      throw .verifying(
        "\(path): \(goQuoted(word)) is not a duration. Use the units ns, us, ms, s, m and h, as in 500ms, 1m30s or 168h"
      )
    }
    guard case .time(_, let unit) = flag.flag.kind else { return word }
    guard time.nanoseconds % unit.nanoseconds == 0 else {
      throw .verifying("\(path): \(word) must be a multiple of \(GoDuration.text(unit))")
    }
    return String(time.nanoseconds / unit.nanoseconds)
  }

  /// Keeps the file's order. Unlike the command line, a file can hold an empty list.
  private mutating func storeList(
    _ items: [JSONValue], in flag: MemberFlag, _ field: String
  ) throws(ConfigFailure) {
    if let other = items.first(where: { $0.string == nil && !$0.isNull }) {
      throw Self.mismatch(other.typeName, field + "string")
    }
    switch flag.flag.kind {
    case .uniqueList(let path, _), .list(let path):
      settings[keyPath: path] = items.map { trimmed($0.string ?? "") }
    default: broken("--\(flag.name) is no list")
    }
  }

  private static func fits(_ number: String, _ goType: String) -> Bool {
    switch goType {
    case "uint", "uint64": UInt64(number) != nil
    case "uint32": UInt32(number) != nil
    default: Int64(number) != nil
    }
  }

  private mutating func store(_ text: String, in flag: MemberFlag, path: String) throws(ConfigFailure) {
    // As etcd 3.4: empty texts and unknown words have another effect in a file than on the command line.
    if case .choice(let path, let words) = flag.flag.kind, !words.contains(text) {
      let hint: String = choiceHint(words)
      switch flag.name {
      case "initial-cluster-state": settings[keyPath: path] = text
      case _ where text.isEmpty: return
      case "proxy": throw .unnamed("unexpected error setting up proxyFlag: invalid value" + hint)
      case "discovery-fallback":
        throw .unnamed("unexpected error setting up discovery-fallback flag: invalid value" + hint)
      default: throw .verifying("unexpected \(flag.name) \(goQuoted(text))" + hint)
      }
    } else {
      do throws(InvalidFlagValue) { try flag.flag.set(text, on: &settings) } catch {
        // etcd 3.4 names the wrong key in this error. Kept, so that the text is the same.
        let shown = flag.name == "advertise-client-urls" ? "advertise-peer-urls" : flag.name
        throw .bare("unexpected error setting up \(shown): \(error.reason)")
      }
    }
    settings.origins[flag.name] = .file(key: path)
    if let warning = flag.warning(text) { notes.append(warning) }
  }

  private static func mismatch(_ found: String, _ expected: String) -> ConfigFailure {
    .verifying(
      "error unmarshaling JSON: while decoding JSON: json: cannot unmarshal \(found) into Go \(expected)")
  }
}

extension MemberFlag.FileKey {
  /// The section of a TLS key, and the key's name in it. Nil for other keys.
  var tlsKey: (section: String, name: String)? {
    switch self {
    case .client(let name): ("client-transport-security", name)
    case .peer(let name): ("peer-transport-security", name)
    case .none, .top, .proxy: nil
    }
  }
}
