import EtcdBase

/// Reads arguments, variables and the configuration file. Returns settings, or the text to print instead of a start.
///
/// As etcd 3.4: etcdmain/config.go and embed/config.go. Reads nothing but `input`.
package func configure(_ input: ConfigInput) -> ConfigOutcome {
  var reader = ConfigReader(input: input)
  return configure(input, &reader)
}

func configure(_ input: ConfigInput, _ reader: inout ConfigReader) -> ConfigOutcome {
  let words = input.arguments.map { Argument($0) }
  switch input.arguments.first {
  case "proxy": return ProxyReader(input: input).outcome(Array(words.dropFirst()))
  case "gateway": return ProxyCommand.gateway.outcome(words.dropFirst(), input)
  case "grpc-proxy": return ProxyCommand.grpcProxy.outcome(words.dropFirst(), input)
  case "discovery-token": return DiscoveryTokenSettings.outcome(words.dropFirst())
  // For packages: the manual page.
  case "__manual": return .exit(code: 0, standardOutput: ManualPage.text, standardError: "")
  default: break
  }
  return reader.outcome(words)
}

/// Collects the settings and the notes about them. Its checks are in `Validation.swift`.
struct ConfigReader {
  let input: ConfigInput
  var settings = Settings.defaults
  var notes: [ConfigNote] = []
  /// Names of the flags that the arguments set.
  var given: [String] = []
  /// The security settings among the arguments, by flag name.
  private var givenSecurity: [String: Restriction.Security] = [:]
  /// The log settings are valid, so failures can use the configured log format.
  var isLogChecked = false
  /// Why the settings were refused.
  var failure: ConfigFailure?

  init(input: ConfigInput) { self.input = input }

  mutating func outcome(_ words: [Argument]) -> ConfigOutcome {
    let operands: [Argument]
    var parser: FlagParser<Settings> = FlagParser(MemberFlag.all.map(\.flag), .go)
    do throws(FlagParser<Settings>.Stop) { operands = try readArguments(words, &parser) } catch {
      switch error {
      case .help:
        return .exit(
          code: 0, standardOutput: Help.introduction + Help.flags, standardError: plainNotes + Help.usage + "\n"
        )
      case .malformed(let text):
        let foreign: ForeignSetting? = parser.unknownName.flatMap {
          ForeignSetting("--" + $0, key: "proxy-" + $0.trimmingPrefix("proxy-"))
        }
        // Scripts read the first line, and people the last.
        return .exit(
          code: 2, standardOutput: "",
          standardError:
            "\(plainNotes)\(text)\n\(Help.usage)\n\(foreign?.refusal ?? text + parser.suggestion)\n")
      }
    }
    if let word = operands.first?.text {
      let commands: [String] = ["gateway", "grpc-proxy", "discovery-token", "proxy", "reload", "can-stop"]
      return refusal(.verifying("'\(word)' is not a valid flag\(didYouMean(word, commands))"))
    }
    if settings.printsVersion {
      return .exit(code: 0, standardOutput: Help.version, standardError: plainNotes)
    }
    do { try readRest() } catch { return refusal(error) }
    if settings.printsConfig {
      return isProxy
        ? settings.proxySettings.withSavedPeers(input).printed
        : refusal(.verifying("--print-config is for proxies; a member has --check-config"))
    }
    return settings.checksOnly ? page() : .run(settings, notes: notes)
  }

  /// The notes as lines of the plain log, the only format available while arguments are parsed.
  private var plainNotes: String { notes.map { $0.line(.capnslog, at: input.now) }.joined() }

  private mutating func refusal(_ failure: ConfigFailure) -> ConfigOutcome {
    self.failure = failure
    let format = isLogChecked ? settings.logging.format : .capnslog
    let text = notes.map { $0.line(format, at: input.now) }.joined() + failure.lines(format, at: input.now)
    return .exit(
      code: failure == settings.logging.unknownLevel ? 2 : 1, standardOutput: "", standardError: text)
  }

  private mutating func readArguments(
    _ words: [Argument], _ parser: inout FlagParser<Settings>
  ) throws(FlagParser<Settings>.Stop) -> [Argument] {
    defer {
      for (name, text) in parser.given {
        settings.origins[name] = .flag
        given.append(name)
        givenSecurity[name] = Restriction.Security("--" + name, key: name, value: text)
        if let warning = MemberFlag.named(name)?.warning(text) { notes.append(warning) }
      }
    }
    return try parser.parse(words, into: &settings)
  }

  private mutating func readRest() throws(ConfigFailure) {
    if settings.configFile.isEmpty { settings.configFile = input.variable("ETCD_CONFIG_FILE") ?? "" }
    if settings.configFile.isEmpty {
      try readEnvironment()
      applyDependentDefaults()
      findEarlierData()
      try checkForeignVariables()
      // ETCD_PROXY has been applied, or has conflicted with its flag.
      let unread: [Restriction] = Restriction.inEnvironment(input).filter { $0.name != "ETCD_PROXY" }
      if isProxy { try require(unread, reason: "this command line does not read it") }
      try Restriction.Security.require(
        securityVariables.filter { !Self.variables.contains($0.name) }, of: settings,
        reason: "etcd has no such variable")
    } else {
      try readFile()
    }
    try settings.featureGates.apply(to: &settings)
    try prepareSecret()
    try prepareJoin()
    try check()
    if !settings.configFile.isEmpty { noteLoading() }
    noteVersion()
    advertiseDefaultHost()
    try checkStart()
    try isProxy
      ? Restriction.requireEffect(ofHTTPProxy: settings) : Restriction.requireEffect(ofMember: settings)
    let advertised: [EndpointURL] = settings.advertiseClientURLs + settings.advertisePeerURLs
    settings.clientPorts.browserHosts = settings.browserHosts(
      settings.clientPorts.hostWhitelist,
      addresses: advertised.map(\.text) + [settings.join.target?.dnsName].compactMap(\.self))
  }

  /// A member that can never become a proxy may share its environment with `etcd proxy`.
  private mutating func checkForeignVariables() throws(ConfigFailure) {
    let mayJoinAsProxy: Bool = settings.join.isOn && settings.isStandbyProxy
    let mayServeAsProxy: Bool = isProxy || settings.mayBeProxy || mayJoinAsProxy
    for (name, text) in input.environment.compactMap({ $0.cut(at: "=") }) where !text.isEmpty {
      guard let foreign = ForeignSetting(variable: name) else { continue }
      if mayServeAsProxy, !foreign.isDefault(text) { throw .bare(foreign.refusal) }
      note(.warning, "etcdmain", foreign.warning)
    }
  }

  /// An HTTP proxy may have been given the variables of `etcd proxy`.
  private var securityVariables: [Restriction.Security] {
    Restriction.Security.inEnvironment(input)
      + (isProxy ? Restriction.Security.inEnvironment(input, prefix: "ETCD_PROXY_") : [])
  }

  mutating func note(_ level: LogLevel, _ package: String, _ message: String) {
    notes.append(ConfigNote(level: level, package: package, message: message))
  }

  /// A line for standard error, without the form of a log line.
  mutating func note(bare message: String) { notes.append(ConfigNote(message: message)) }

  /// A line whose text in etcd differs between the two formats.
  private mutating func note(_ level: LogLevel, _ message: String, zap: ZapLine) {
    guard settings.logging.format == .zap else { return note(level, "etcdmain", message) }
    notes.append(ConfigNote(level: zap.level, package: "etcdmain", message: zap.message, fields: zap.fields))
  }

  private mutating func noteLoading() {
    let ignored: String =
      "configuration command line flags and environment variables will be ignored if provided"
    note(
      .info, "Loading server configuration from \(goQuoted(settings.configFile)). Other \(ignored).",
      zap: ZapLine(
        .info, "loaded server configuration, other \(ignored)", LogField("path", settings.configFile)))
  }

  /// A variable set beside its flag is a conflict, even if it is empty.
  /// As etcd 3.4: pkg/flags/flag.go, SetFlagsFromEnv and verifyEnv.
  private mutating func readEnvironment() throws(ConfigFailure) {
    var failure: ConfigFailure?
    var used: Set<String> = []
    let joins = settings.join.isOn || input.variable("ETCD_JOIN")?.isEmpty == false
    for flag in MemberFlag.all.sorted(by: { $0.name < $1.name }) where !given.contains(flag.name) {
      // If a flag has two names, the one of 3.6 comes last and counts.
      for variable in flag.variables {
        guard let text = input.variable(variable), !text.isEmpty else { continue }
        used.insert(variable)
        if !joins, JoinSettings.memberFlags.contains(flag.name) {
          if text != Settings.defaults.text(ofFlag: flag.name) {
            notes.append(JoinSettings.noteOfUnused(flag.name))
          }
          continue
        }
        do throws(InvalidFlagValue) { try use(text, of: variable, for: flag) } catch {
          failure = .verifying(
            "invalid value \(goQuoted(text)) for \(variable): \(error.reason)" + flag.flag.valueHint)
        }
      }
    }
    try verifyEnvironment(used)
    if let failure { throw failure }
  }

  private mutating func use(
    _ text: String, of variable: String, for flag: MemberFlag
  ) throws(InvalidFlagValue) {
    try flag.flag.set(text, on: &settings)
    settings.origins[flag.name] = .environment(variable)
    if let warning = flag.warning(text) { notes.append(warning) }
    let shown = SecretFlags.redacted(text, of: flag.name)
    note(.info, "pkg/flags", "recognized and used environment variable \(variable)=\(shown)")
  }

  private mutating func verifyEnvironment(_ used: Set<String>) throws(ConfigFailure) {
    let shadowed = Set(given.flatMap { MemberFlag.named($0)?.variables ?? [] })
    for entry in input.environment {
      let name = String(entry.prefix { $0 != "=" })
      if used.contains(name) { continue }
      if shadowed.contains(name) {
        if input.isUnitDefault(name) { continue }
        throw .conflict(
          "conflicting environment variable \(goQuoted(name)) is shadowed by corresponding command-line flag (either unset environment variable or disable flag)"
        )
      }
      if name.hasPrefix("ETCD_"), !Self.otherVariables.contains(name), ForeignSetting(variable: name) == nil {
        let meant: String = didYouMean(name, Self.variables)
        note(.warning, "pkg/flags", "unrecognized environment variable \(entry)\(meant)")
      }
    }
  }

  /// A unit without a data directory has left the data in `NAME.etcd`. The default of a later unit must not start an empty member beside it.
  private mutating func findEarlierData() {
    guard !given.contains("data-dir"), input.isUnitDefault("ETCD_DATA_DIR"),
      settings.text(ofFlag: "proxy") == "off"
    else { return }
    let names: [String] =
      [settings.name]
      + (input.isUnitDefault("ETCD_NAME") && !given.contains("name") ? [Settings.defaults.name] : [])
    guard let earlier = names.map({ "\($0).etcd" }).first(where: { input.mayExist($0 + "/member") }) else {
      return
    }
    if !input.mayExist(settings.dataDirectory + "/member") {
      settings.dataDirectory = earlier
      settings.origins["data-dir"] = .derived("the data that is there")
    }
    note(
      .warning, "etcdmain",
      "found a member's data in ./\(earlier); using \(settings.dataDirectory). Set ETCD_DATA_DIR, or move the data"
    )
  }

  private static let variables = MemberFlag.all.filter { $0.group != .ignored }.flatMap(\.variables)
  /// `ETCD_` variables that belong to no flag and need no warning.
  private static let otherVariables: Set<String> = ["ETCD_UNSUPPORTED_ARCH"]

  /// As etcd 3.4: etcdmain/config.go, configFromCmdLine.
  private mutating func applyDependentDefaults() {
    if settings.discovery.isOn, settings.origins["initial-cluster"] == nil {
      settings.initialCluster = ""
      settings.origins["initial-cluster"] = .derived("discovery")
    }
    let listens = settings.origins["listen-client-urls"] != nil
    if listens, settings.origins["advertise-client-urls"] == nil, !settings.mayBeProxy {
      settings.advertiseClientURLs = []
    }
  }

  private mutating func readFile() throws(ConfigFailure) {
    let path = settings.configFile
    let commandLine: Settings = settings
    for name in given where MemberFlag.named(name)?.group != .startup {
      note(.warning, "etcdmain", "flag \"--\(name)\" is ignored because a configuration file is used")
    }
    let variables = MemberFlag.all.filter { $0.group != .startup }.flatMap(\.variables)
    for variable in variables where !(input.variable(variable) ?? "").isEmpty {
      note(
        .warning, "etcdmain", "environment variable \(variable) is ignored because a configuration file is used"
      )
    }
    let bytes: Bytes
    do throws(ConfigInput.FileFailure) { bytes = try input.readFile(path).get() } catch {
      noteLoading()
      throw .verifying(error.text)
    }
    var file: ConfigFile = ConfigFile()
    var failure: ConfigFailure?
    do throws(ConfigFailure) { try file.decode(bytes) } catch { failure = error }
    settings = file.settings
    settings.configFile = path
    (settings.checksOnly, settings.printsConfig) = (commandLine.checksOnly, commandLine.printsConfig)
    settings.origins["config-file"] =
      given.contains("config-file") ? .flag : .environment("ETCD_CONFIG_FILE")
    notes += file.notes
    if case .verifying = failure { noteLoading() }
    if settings.discovery.isOn, settings.initialCluster == Settings.defaults.initialCluster {
      settings.initialCluster = ""
    }
    if let failure { throw failure }
    try checkForeignVariables()
    var outside: [Restriction] = Restriction.inEnvironment(input)
    if input.isUnitDefault("ETCD_PROXY"), settings.proxy == "on" {
      outside.removeAll { $0.name == "ETCD_PROXY" }
    }
    if let mode = Restriction("--proxy", key: "proxy", value: commandLine.proxy) { outside.append(mode) }
    // A member must not start in the place of a readonly proxy.
    try require(
      outside.filter { isProxy || ["--proxy", "ETCD_PROXY"].contains($0.name) },
      reason: "only the configuration file counts")
    if isProxy { try require(file.ignoredRestrictions, reason: "this file has no such key") }
    try Restriction.Security.require(
      given.compactMap { givenSecurity[$0] } + securityVariables, of: settings,
      reason: "only the configuration file counts")
    try Restriction.Security.require(
      file.security, of: settings, reason: "it is misplaced, misspelled or overridden by a later key")
  }

  private var isProxy: Bool {
    let directory: String = settings.dataDirectory.isEmpty ? settings.name + ".etcd" : settings.dataDirectory
    return settings.proxy != "off"
      || input.mayExist(directory + "/proxy") && !input.mayExist(directory + "/member")
  }

  private func require(_ restrictions: [Restriction], reason: String) throws(ConfigFailure) {
    var features = ProxyFeatures()
    features.isReadOnly = settings.proxy == "readonly"
    try Restriction.require(restrictions, of: features, reason: reason, isHTTPProxy: true)
  }

  private mutating func noteVersion() {
    guard settings.logging.format == .capnslog else { return }
    for line in Help.version.split(separator: "\n") { note(.info, "etcdmain", String(line)) }
  }

  /// As etcd 3.4: embed/config.go, UpdateDefaultClusterFromName.
  private mutating func advertiseDefaultHost() {
    let standard = Settings.defaults
    let peer = settings.listenPeerURLs.first
    let client = settings.listenClientURLs.first
    let detectsPeer =
      peer?.host == "0.0.0.0" && settings.advertisePeerURLs == standard.advertisePeerURLs
    let detectsClient =
      client?.host == "0.0.0.0" && settings.advertiseClientURLs == standard.advertiseClientURLs
    if detectsPeer || detectsClient {
      switch input.defaultHost() {
      case .address(let host):
        if detectsPeer, let peer {
          settings.advertisePeerURLs = [EndpointURL(scheme: .http, host: host, port: peer.port)]
          settings.origins["initial-advertise-peer-urls"] = .derived("the default route")
        }
        if detectsClient, let client {
          settings.advertiseClientURLs = [EndpointURL(scheme: .http, host: host, port: client.port)]
          settings.origins["advertise-client-urls"] = .derived("the default route")
        }
        note(
          .info, "advertising using detected default host \(goQuoted(host))",
          zap: ZapLine(.info, "detected default host for advertise", LogField("host", host)))
      case .none(let reason):
        note(
          .notice, "failed to detect default host (\(reason))",
          zap: ZapLine(.info, "failed to detect default host", LogField("error", reason)))
      }
    }
    if settings.name != standard.name, settings.initialCluster == standard.initialCluster {
      settings.initialCluster = InitialCluster.text(
        name: settings.name, urls: settings.advertisePeerURLs)
      settings.origins["initial-cluster"] = .derived("--name")
    }
    if settings.dataDirectory.isEmpty {
      settings.dataDirectory = "\(settings.name).etcd"
      settings.origins["data-dir"] = .derived("--name")
      note(
        .warning, "no data-dir provided, using default data-dir ./\(settings.dataDirectory)",
        zap: ZapLine(
          .warning, "'data-dir' was empty; using default", LogField("data-dir", settings.dataDirectory)))
    }
  }

  /// The output of `--check-config`.
  private func page() -> ConfigOutcome {
    let warnings = notes.filter { ($0.level ?? .warning) >= .notice }
    return .check(
      settings, standardOutput: Help.page(of: settings),
      standardError: warnings.map { $0.line(.capnslog, at: input.now) }.joined())
  }
}

extension Settings {
  /// This process may become a proxy. As etcd 3.4: etcdmain/config.go, mayBeProxy.
  var mayBeProxy: Bool { proxy != "off" || (!discovery.url.isEmpty && discoveryFallback == "proxy") }
}
