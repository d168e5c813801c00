import EtcdBase

/// Reads the settings of `etcd proxy` from its file, its variables and its flags. Each of these overrides the one before.
struct ProxyReader {
  let input: ConfigInput

  func outcome(_ words: [Argument]) -> ConfigOutcome {
    var parser = FlagParser(ProxyFlag.all, .pflag)
    var given = ProxyCommand.proxy.defaults
    do throws(FlagParser<ProxyCommandLine>.Stop) {
      if let operand = try parser.parse(words, into: &given).first {
        throw .malformed(
          "unexpected argument \(goQuoted(operand.text)); the command takes only flags, such as --readonly or --readonly=false"
        )
      }
    } catch {
      guard case .malformed(let text) = error else {
        return .exit(code: 0, standardOutput: ProxyFlag.help, standardError: "")
      }
      let advice: String =
        parser.unknownName.flatMap { ProxyFlag.suggestion(for: $0, prefix: "--") } ?? parser.suggestion
      return .exit(code: 2, standardOutput: "", standardError: "\(text)\(advice)\nSee `etcd proxy --help`.\n")
    }
    var settings = ProxyCommand.proxy.defaults
    do throws(ConfigFailure) {
      try read(into: &settings, flags: Set(parser.given.map(\.name)), from: given)
      let written: ProxyCommandLine = settings
      try settings.complete()
      if settings.printsConfig {
        return .exit(code: 0, standardOutput: written.fileText(withDefaults: true), standardError: "")
      }
    } catch { return .exit(code: 1, standardOutput: "", standardError: error.text + "\n") }
    return settings.outcome
  }

  private func read(
    into settings: inout ProxyCommandLine, flags: Set<String>, from given: ProxyCommandLine
  ) throws(ConfigFailure) {
    // The variable of `etcd --proxy` restricts this command too. A file may override the default of the systemd unit.
    let isReadOnly: Bool = input.variable("ETCD_PROXY") == "readonly"
    let path: String =
      flags.contains("config-file") ? given.configFile : input.variable("ETCD_PROXY_CONFIG_FILE") ?? ""
    if !path.isEmpty { try ProxyFile(path: path).read(input, into: &settings) }
    if isReadOnly, !input.isUnitDefault("ETCD_PROXY") || settings.origins["readonly"] == nil {
      settings.given.features.isReadOnly = true
      settings.origins["readonly"] = .environment("ETCD_PROXY")
    }
    for (name, text) in input.environment.compactMap({ $0.cut(at: "=") })
    where name.hasPrefix(Self.prefix) && !text.isEmpty {
      try read(variable: name, text, into: &settings)
    }
    for flag in ProxyFlag.all where flags.contains(flag.name) {
      let former: String = flag.text(of: settings)
      flag.copy(from: given, to: &settings)
      // An unset shell variable gives such a value.
      if flag.traits.contains(.guarded), !former.isEmpty, flag.text(of: settings).isEmpty,
        let origin = settings.origins[flag.name]
      {
        settings.warnings.append(
          "--\(flag.name) is empty, which removes its value \(goQuoted(former)) (\(origin.text))")
      }
      settings.origins[flag.name] = .flag
    }
    // These variables may be meant for a member in the same environment. The file may contain a restriction.
    for flag in ["config-file", "namespace", "trusted-ca-file"].map({ ProxyFlag.all[flag: $0] })
    where settings.origins[flag.name] == nil {
      let name: String = variableName("ETCD", flag: flag.name)
      guard input.variable(name)?.isEmpty == false else { continue }
      let text: String =
        "`etcd proxy` does not read \(name); use \(flag.variable) or --\(flag.name), or unset it"
      if flag.name == "config-file" { throw .bare(text) }
      settings.warnings.append(text)
    }
    let reason: String = "this command's variables begin with \(Self.prefix)"
    try Restriction.require(
      Restriction.inEnvironment(input).filter { !$0.name.hasPrefix("ETCD_PROXY") },
      of: settings.given.features,
      reason: reason)
    try Restriction.Security.requireUnreadVariables(input, of: settings, reason: reason)
  }

  private static let prefix: String = "ETCD_PROXY_"

  private func read(variable name: String, _ text: String, into settings: inout ProxyCommandLine)
    throws(ConfigFailure)
  {
    guard let flag = ProxyFlag.all.first(where: { $0.variable == name }) else {
      // Kubernetes sets these for each Service whose name begins with etcd-proxy.
      if name.hasSuffix("_SERVICE_HOST") || (name + "_").contains("_PORT_") { return }
      guard let meant = ProxyFlag.meant(by: String(name.dropFirst(Self.prefix.count))) else {
        return settings.warnings.append("unknown environment variable \(name) is ignored")
      }
      throw .bare("unknown environment variable \(name) (did you mean \(meant.variable)?)")
    }
    do throws(InvalidFlagValue) { try flag.set(text, on: &settings, .pflag) } catch {
      throw .bare("invalid value \(goQuoted(text)) for \(name): \(error.reason)\(flag.valueHint)")
    }
    settings.origins[flag.name] = .environment(name)
  }
}
