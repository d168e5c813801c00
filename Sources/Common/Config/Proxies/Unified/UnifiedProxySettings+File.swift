import EtcdBase

extension UnifiedProxySettings {
  /// The output of `--print-config`. Defaults are only comments, because some of them depend on other settings.
  func fileText(withDefaults: Bool) -> String {
    let flags: [UnifiedProxyFlag] = UnifiedProxyFlag.all.filter { !startupFlagNames.contains($0.name) }
    // The systemd unit is readonly unless the file says otherwise.
    let isStated: (UnifiedProxyFlag) -> Bool = { origins[$0.name] != nil || $0.name == "readonly" }
    let text: String = "# Run with: etcd proxy --config-file FILE\n" + flags.filter(isStated).map(line).joined()
    guard withDefaults else { return text }
    let rest: [UnifiedProxyFlag] = flags.filter {
      !isStated($0) && (!isTCP || UnifiedProxyFlag.tcpNames.contains($0.name))
    }
    return text + "\n# Defaults:\n" + rest.map { "#" + line($0) }.joined()
  }

  private func line(_ entry: UnifiedProxyFlag) -> String {
    let value: String = entry.flag.text(of: self)
    let mayBeURL: Bool = ["discovery", "discovery-proxy", "join"].contains(entry.name)
    if !value.isEmpty, SecretFlags.redacted(value, of: entry.name) != value || mayBeURL && value.contains("@") {
      return
        "# \(entry.name) is left out because it contains a password. Set \(entry.variable), or add the key.\n"
    }
    switch entry.flag.kind {
    case .bool, .int, .int64, .uint, .uint32, .duration: return "\(entry.name): \(value)\n"
    default: return "\(entry.name): \(String(utf8: JSONValue.string(value).serialized()))\n"
    }
  }
}
