import EtcdBase

extension ProxySettings {
  /// The result of `--print-config` on one of Go's commands: the file with which `etcd proxy` has these settings.
  var printed: ConfigOutcome {
    let defaults: ProxyCommandLine = ProxyCommand.proxy.defaults
    var line = ProxyCommandLine(command: .proxy, given: self)
    if logging.debug { line.logging.levelName = "debug" }
    if compatibility.listedAddress != nil { line.proxyFeatures.advertisesSelf = true }
    for (index, url) in openings { line.given.listenAddresses[index] = url.text }
    if toleratesPlainMembers, callsWithTLS { line.origins["require-tls"] = .flag }
    // The defaults of these flags depend on other settings.
    let stated: [String?] = [
      "listen-addr", timings.hasFailureWait ? "failure-wait" : nil,
      timings.hasWriteTimeout ? "write-timeout" : nil, join.isEmpty ? nil : "refresh-interval",
      features.namespace.isEmpty ? nil : "namespace-isolation",
      features.namespace.isEmpty && !features.isReadOnly ? nil : "advertise-self",
    ]
    for flag in ProxyFlag.all where !flag.traits.contains(.startup) {
      if flag.text(of: line) != flag.text(of: defaults) || stated.contains(flag.name) {
        line.origins[flag.name] = .flag
      }
    }
    return .exit(code: 0, standardOutput: line.fileText(withDefaults: false), standardError: "")
  }
}

extension ProxyCommandLine {
  /// The output of `--print-config`. Defaults are only comments, because some of them depend on other settings.
  func fileText(withDefaults: Bool) -> String {
    let flags: [Flag<Self>] = flags.filter { !$0.traits.contains(.startup) }
    // The systemd unit is readonly unless the file says otherwise.
    let isStated: (Flag<Self>) -> Bool = { origins[$0.name] != nil || $0.name == "readonly" }
    let text: String = "# Run with: etcd proxy --config-file FILE\n" + flags.filter(isStated).map(line).joined()
    guard withDefaults else { return text }
    let rest: [Flag<Self>] = flags.filter { !isStated($0) && (!given.isTCP || $0.traits.contains(.tcp)) }
    return text + "\n# Defaults:\n" + rest.map { "#" + withImpliedRestrictions.line($0) }.joined()
  }

  private func line(_ entry: Flag<Self>) -> String {
    let value: String = entry.text(of: self)
    let mayBeURL: Bool = ["discovery", "discovery-proxy", "join"].contains(entry.name)
    if !value.isEmpty, SecretFlags.redacted(value, of: entry.name) != value || mayBeURL && value.contains("@") {
      return
        "# \(entry.name) is left out because it contains a password. Set \(entry.variable), or add the key.\n"
    }
    switch entry.kind {
    case .bool, .int, .int64, .uint, .uint32, .duration: return "\(entry.name): \(value)\n"
    default: return "\(entry.name): \(YAMLScalar.quoted(value))\n"
    }
  }
}
