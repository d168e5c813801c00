import EtcdBase

/// `etcd gateway` or `etcd grpc-proxy`: a command whose only subcommand is `start`. Reads no environment variables.
///
/// As etcd 3.4: etcdmain/gateway.go, etcdmain/grpc_proxy.go.
struct ProxyCommand<Target: ProxySettings>: Sendable {
  let name: String
  /// One sentence for the help text.
  let purpose: String
  /// Settings to which the defaults of the flags are applied.
  let empty: Target
  let flags: [Flag<Target>]
  /// Returns the first conflict between the values, or nil.
  let verify: @Sendable (Target) -> String?

  /// - Parameter words: the arguments that follow the command's name.
  func outcome(_ words: ArraySlice<Argument>, _ input: ConfigInput, start: (Target) -> ConfigOutcome)
    -> ConfigOutcome
  {
    var target: Target = empty
    for flag in flags { flag.applyDefault(to: &target) }
    var parser = FlagParser(flags, .pflag)
    let operands: [Argument]
    do throws(FlagParser<Target>.Stop) { operands = try parser.parse(Array(words), into: &target) } catch {
      switch error {
      case .help:
        return .exit(
          code: 0, standardOutput: words.contains("start") ? help : overview, standardError: "")
      case .malformed(let text): return malformed(text, parser.suggestion)
      }
    }
    guard operands.first == "start" else {
      if operands.isEmpty, let flag = parser.given.first {
        return malformed("unknown flag: --\(flag.name) (it belongs to `etcd \(name) start`)")
      }
      // As in cobra, an unknown subcommand is no error.
      let meant: String = operands.first.map { didYouMean($0.text, ["start"]) } ?? ""
      return .exit(
        code: 0, standardOutput: overview,
        standardError: meant.isEmpty ? "" : "unknown command \(goQuoted(operands[0].text))\(meant)\n")
    }
    var origins = Dictionary(parser.given.map { ($0.name, SettingOrigin.flag) }) { $1 }
    do throws(ConfigFailure) {
      if !target.configFile.isEmpty {
        try ProxyFile(path: target.configFile, flags: flags).read(input, into: &target, &origins)
      }
      if let conflict = verify(target) ?? target.drain.fault(flagPrefix: "") { throw .bare(conflict) }
      let features: ProxyFeatures = (target as? GRPCProxySettings)?.features ?? ProxyFeatures()
      target.process.warnings = try Restriction.checkEnvironment(
        input, of: features, reason: "`etcd \(name)` reads no variables")
    } catch { return .exit(code: 1, standardOutput: "", standardError: error.text + "\n") }
    target.process.origins = origins.sorted { $0.key < $1.key }.map { ($0, $1) }
    if target.process.printsConfig { return ProxyMigration(target).outcome }
    guard target.process.checksOnly else { return start(target) }
    let page = flags.filter { !["check-config", "print-config"].contains($0.name) }.map {
      Help.setting(
        $0.name, SecretFlags.redacted($0.text(of: target), of: $0.name), target.origin(of: $0.name))
    }
    return .check(target, standardOutput: page.joined(), standardError: "")
  }

  /// As in etcd 3.4, the error comes before the usage and after it.
  private func malformed(_ text: String, _ suggestion: String = "") -> ConfigOutcome {
    .exit(code: 1, standardOutput: "", standardError: "Error: \(text)\n\(usage)\n\(text)\(suggestion)\n")
  }

  private var usage: String {
    """
    Usage:

      etcd \(name) start [flags]
        \(purpose)

      etcd \(name) start -h | --help
        Print every flag with its default.

    """
  }

  private var overview: String { "\(name) related command\n\n\(usage)" }

  private var help: String {
    usage + "\nFlags:\n" + flags.map { Help.entry($0.name, $0.defaultText, $0.help) }.joined()
  }
}
