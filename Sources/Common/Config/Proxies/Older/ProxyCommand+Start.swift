import EtcdBase

/// `etcd gateway` or `etcd grpc-proxy`: a command whose only subcommand is `start`. Reads no environment variables.
///
/// As etcd 3.4: etcdmain/gateway.go, etcdmain/grpc_proxy.go.
extension ProxyCommand {
  /// - Parameter words: the arguments that follow the command's name.
  func outcome(_ words: ArraySlice<Argument>, _ input: ConfigInput) -> ConfigOutcome {
    var target: ProxyCommandLine = defaults
    var parser = FlagParser(flags, .pflag)
    let operands: [Argument]
    do throws(FlagParser<ProxyCommandLine>.Stop) {
      operands = try parser.parse(Array(words), into: &target)
    } catch {
      switch error {
      case .help:
        return .exit(
          code: 0, standardOutput: words.contains("start") ? help : overview, standardError: "")
      case .malformed(let text):
        let foreign: ForeignSetting? = ProxyFlag.all.first { $0.name == parser.unknownName }.map {
          ForeignSetting(name: "--" + $0.name, flag: $0, isTCP: name == "gateway")
        }
        return malformed(text, lastLine: foreign?.refusal ?? text + parser.suggestion)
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
    for flag in parser.given { target.origins[flag.name] = .flag }
    do throws(ConfigFailure) {
      if let conflict = verify(target) ?? target.faultOfListenAddress { throw .bare(conflict) }
      let reason: String = "`etcd \(name)` reads no variables"
      target.warnings = try Restriction.checkEnvironment(input, of: target.proxyFeatures, reason: reason)
      try Restriction.Security.requireUnreadVariables(input, of: target, reason: reason)
      try Restriction.requireEffect(of: target)
    } catch { return .exit(code: 1, standardOutput: "", standardError: error.text + "\n") }
    target.warnings += target.warningsOfGRPCProxy
    target.logging.logger = LogFormat.zap.rawValue
    return target.printsConfig ? target.proxySettings.printed : target.outcome
  }

  /// As in etcd 3.4, the error comes before the usage and after it.
  private func malformed(_ text: String, lastLine: String? = nil) -> ConfigOutcome {
    .exit(code: 1, standardOutput: "", standardError: "Error: \(text)\n\(usage)\n\(lastLine ?? text)\n")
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
