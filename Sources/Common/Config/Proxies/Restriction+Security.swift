import EtcdBase

extension Restriction {
  /// A certificate, CA or credential in a place that is not read: beside a configuration file, outside its section, or misspelled. Go etcd
  /// drops such a setting with at most a warning. Here the start is refused, unless the setting is in effect anyway.
  struct Security {
    /// The place, as the operator would recognize it. Without the value, which may be a password.
    let name: String
    private let flag: MemberFlag
    /// Nil if the key is misspelled. Any value of the flag is then taken to be the one that was meant.
    private let value: String?

    /// The flags whose loss can leave a server more open than the operator has asked for.
    private static let guardedFlags: Set<String> = [
      "cert-file", "key-file", "auto-tls", "client-cert-auth", "trusted-ca-file", "ca-file", "client-crl-file",
      "client-cert-allowed-hostname", "peer-cert-file", "peer-key-file", "peer-auto-tls",
      "peer-client-cert-auth", "peer-trusted-ca-file", "peer-ca-file", "peer-crl-file", "peer-cert-allowed-cn",
      "peer-cert-allowed-hostname", "peer-client-cert-file", "peer-client-key-file", "cipher-suites",
      "tls-min-version", "host-whitelist", "auth-token", "auth-token-ttl", "join-secret-file",
      "backup-encryption-key-file", "backup-s3-credentials-file", "discovery-cert", "discovery-key",
      "discovery-cacert", "discovery-user", "discovery-password", "discovery-insecure-transport",
    ]

    /// Nil if the key and value protect nothing.
    ///
    /// - Parameter section: the flags by the keys that the enclosing map of a file has for them.
    init?(_ name: String, key: String, value: String, section: [String: String] = [:]) {
      let word: String = key.lowercased().replacing("_", with: "-")
      let exact: String? = section[word] ?? MemberFlag.named(word)?.name
      guard !value.isEmpty, let meant = exact ?? Self.flag(resembling: word, section: section),
        Self.guardedFlags.contains(meant), let flag = MemberFlag.named(meant)
      else { return nil }
      let isBool: Bool = flag.flag.goType == "bool"
      let text: String = isBool ? (try? GoNumber.bool(value)).map { String($0) } ?? value : value
      if text == flag.defaultText || text == "false" && !isBool { return nil }
      self.name = name
      self.flag = flag
      self.value = exact == nil ? nil : text
    }

    /// Other programs' names for our flags, and the keys of a TLS section that differ from their flags.
    private static let aliases: [String: String] = [
      "client-auth": "client-cert-auth", "peer-client-auth": "peer-client-cert-auth",
      "client-ca-file": "trusted-ca-file", "client-trusted-ca-file": "trusted-ca-file",
      "crl-file": "client-crl-file", "allowed-hostname": "client-cert-allowed-hostname",
      "allowed-cn": "peer-cert-allowed-cn", "peer-allowed-cn": "peer-cert-allowed-cn",
      "peer-allowed-hostname": "peer-cert-allowed-hostname", "peer-cert-auth": "peer-client-cert-auth",
    ]

    private static func flag(resembling word: String, section: [String: String]) -> String? {
      var candidates: [(key: String, value: String)] = section.sorted { $0.key < $1.key }
      candidates += MemberFlag.all.map { (key: $0.name, value: $0.name) }
      candidates += aliases.sorted { $0.key < $1.key }
      var nearest: (distance: Int, flag: String)?
      for (key, flag) in candidates {
        guard let distance = Self.distance(from: word, to: key), distance < nearest?.distance ?? .max else {
          continue
        }
        nearest = (distance, flag)
      }
      return nearest?.flag
    }

    /// Nil if the word is no misspelling of the key. Two changes would turn `db-file` into `ca-file`, so short keys allow only one.
    private static func distance(from word: String, to key: String) -> Int? {
      let isLong: Bool = word.utf8.count >= 10
      if isLong, word + "-file" == key { return 1 }
      guard abs(word.utf8.count - key.utf8.count) <= 2 else { return nil }
      let distance: Int = editDistance(word, key)
      let limit: Int = isLong || word.sorted() == key.sorted() ? 2 : 1
      return distance <= limit ? distance : nil
    }

    // MARK: Places

    /// - Parameter prefix: is removed from the variables' names.
    static func inEnvironment(_ input: ConfigInput, prefix: String = "ETCD_") -> [Security] {
      // Kubernetes sets ETCD_DISCOVERY_PORT for a Service, and scripts use ETCD_CLIENT_CERT_PATH. Neither is a misspelling.
      input.environment.compactMap { $0.cut(at: "=") }.filter {
        $0.before.hasPrefix(prefix) && !["_PORT", "_PATH"].contains(where: $0.before.hasSuffix)
      }.compactMap {
        Security($0.before, key: String($0.before.dropFirst(prefix.count)), value: $0.after)
      }
    }

    /// Every key of a file, at any depth. That includes the keys that are read, because a repeated key or section replaces the first.
    static func inFile(_ map: JSONValue, path: String = "", section: [String: String] = [:]) -> [Security] {
      (map.members ?? []).flatMap { pair -> [Security] in
        guard pair.value.members == nil else {
          return inFile(pair.value, path: path + pair.name + ".", section: keys(under: pair.name) ?? section)
        }
        let name: String = "the key \(path)\(pair.name)"
        // A key may be written together with its section.
        let (outer, key): (String, String) = pair.name.cut(at: ".") ?? ("", pair.name)
        let found = Security(
          name, key: key, value: text(of: pair.value), section: keys(under: outer) ?? section)
        return found.map { [$0] } ?? []
      }
    }

    private static func text(of value: JSONValue) -> String {
      if value.isNull { return "" }
      let items: [String]? = value.array?.compactMap(\.string)
      return value.string ?? items?.joined(separator: ",") ?? String(utf8: value.serialized())
    }

    /// Nil unless the name is that of a section, however it is spelled.
    private static func keys(under name: String) -> [String: String]? {
      let word: String = name.lowercased()
      if word.hasPrefix("discovery") {
        return Dictionary(
          uniqueKeysWithValues: RegistrySettings.fileKeys.map {
            (String($0.split(separator: ".").last ?? ""), $1)
          })
      }
      guard ["sec", "tls", "transport"].contains(where: { word.contains($0) }), word != "secure" else {
        return nil
      }
      let isPeer: Bool = word.contains("peer")
      var keys: [String: String] = [:]
      for flag in MemberFlag.all {
        guard let (section, key) = flag.file.tlsKey, section.hasPrefix("peer") == isPeer else { continue }
        keys[key] = flag.name
        keys["cert-" + key] = key.hasPrefix("allowed") ? flag.name : nil
      }
      keys["cacert"] = keys["trusted-ca-file"]
      keys["ca-cert"] = keys["trusted-ca-file"]
      keys["ca"] = keys["trusted-ca-file"]
      keys["client-ca-file"] = keys["trusted-ca-file"]
      return keys
    }

    // MARK: Checks

    /// - Parameter reason: why the settings were not applied.
    static func require(_ all: [Security], of settings: Settings, reason: String) throws(ConfigFailure) {
      guard let lost = all.first(where: { !$0.holds(in: settings) }) else { return }
      let key: String = lost.flag.file.tlsKey.map { "\($0.name) under \($0.section)" } ?? lost.flag.name
      throw lost.refusal(
        reason: reason,
        remedy: settings.configFile.isEmpty ? "Set \(lost.flag.variables[0])" : "Write \(key) in the file, once"
      )
    }

    /// Checks the variables of `etcd` that a proxy command does not read. Those of a member in the same environment are left to the member.
    static func requireUnreadVariables(_ input: ConfigInput, of line: ProxyCommandLine, reason: String)
      throws(ConfigFailure)
    {
      let isOwnCommand: Bool = line.command.name == "proxy"
      let namesProxy: Bool = ["on", "readonly"].contains(input.variable("ETCD_PROXY"))
      let configuresServer: Bool = [
        "NAME", "LISTEN_PEER_URLS", "ADVERTISE_CLIENT_URLS", "INITIAL_CLUSTER", "DISCOVERY", "DISCOVERY_SRV",
        "JOIN",
      ].contains { input.variable("ETCD_" + $0)?.isEmpty == false }
      // `etcd proxy` reads ETCD_PROXY, so the other variables beside it are meant for that command.
      if line.proxySettings.isTCP || configuresServer && !(isOwnCommand && namesProxy) { return }
      var effective: Settings = .defaults
      effective.clientTLS = line.given.clientTLS
      effective.clientPorts = line.clientPorts
      effective.tls = line.tls
      let unread: [Security] =
        inEnvironment(input) + (isOwnCommand ? [] : inEnvironment(input, prefix: "ETCD_PROXY_"))
      for setting in unread where setting.concernsClientPort && !setting.holds(in: effective) {
        let wanted: String = setting.flag.name == "ca-file" ? "trusted-ca-file" : setting.flag.name
        let command: String = line.flags.contains { $0.name == wanted } ? "" : "`etcd proxy` with "
        throw setting.refusal(reason: reason, remedy: "Use \(command)--\(wanted)")
      }
    }

    private var concernsClientPort: Bool {
      if case .client = flag.file { true } else { ["host-whitelist", "tls-min-version"].contains(flag.name) }
    }

    private func refusal(reason: String, remedy: String) -> ConfigFailure {
      .bare("\(name) would be ignored, because \(reason). \(remedy), or remove it")
    }

    private func holds(in settings: Settings) -> Bool {
      let isPeer: Bool = flag.name.hasPrefix("peer-")
      let files: TLSFiles = isPeer ? settings.peerTLS : settings.clientTLS
      switch flag.name.trimmingPrefix("peer-") {
      // Another key pair is no weaker.
      case "cert-file", "key-file": return !files.isEmpty
      case "auto-tls": return !files.isEmpty || files.isAutomatic
      // A CA file alone makes certificates mandatory.
      case "client-cert-auth": return !files.trustedCAFile.isEmpty || files.requiresClientCertificate
      case "ca-file": return value.map { $0 == files.trustedCAFile } ?? !files.trustedCAFile.isEmpty
      case "join-secret-file" where settings.proxy != "off": return true
      default: break
      }
      let effective: String = flag.flag.text(of: settings)
      guard let value else { return effective != flag.defaultText }
      // A file may give a time with a unit.
      if flag.flag.isTime, let time = try? GoDuration.parse(value) {
        return effective == String(Int(time.seconds))
      }
      return Set(commaSeparated(value)) == Set(commaSeparated(effective))
    }
  }
}
