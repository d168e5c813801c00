import EtcdBase

extension UnifiedProxyFlag {
  static let sourcesText: String =
    "Each flag is also a variable (ETCD_PROXY_LISTEN_ADDR for --listen-addr) and a key in the configuration file (listen-addr). "
    + "Flags override variables, which override the file. Durations and sizes take units, such as 30s and 2GiB."

  static var help: String {
    let introduction: String = """
      etcd proxy serves gRPC, JSON, the v2 API and a web console on one port, in front of a cluster.

      Examples:
        etcd proxy --endpoints 10.0.0.1:2379

        # Readonly, and still answering while the cluster is down
        etcd proxy --readonly --discovery-srv example.com --mirror all --stale 1h
        curl localhost:2379/kv/app/mode    # the value of the key /app/mode

        # TLS for clients, for the members' client ports, and for the peer ports that a discovery URL names
        etcd proxy --readonly --discovery https://discovery.example.com/TOKEN --listen-addr 0.0.0.0:2379 \\
          --cert-file proxy.pem --key-file proxy-key.pem \\
          --cacert ca.pem --cert client.pem --key client-key.pem \\
          --peer-trusted-ca-file ca.pem --peer-cert-file peer.pem --peer-key-file peer-key.pem

      \(Help.wrapped(sourcesText, width: 100).joined(separator: "\n"))

      """
    return groups.reduce(introduction) { text, group in
      text + "\n\(group.title):\n"
        + group.flags.map { Help.entry($0.name, $0.flag.defaultText, $0.flag.help) }.joined()
    }
  }

  /// The flag that an unknown name stands for on another command line, or by a typing mistake.
  static func meant(by word: String) -> Self? {
    let plain: String = word.lowercased().replacing("_", with: "-")
    let irregular: [String: String] = [
      "proxy": "readonly", "debug": "log-level", "insecure-discovery": "require-tls",
      "discovery-url": "discovery", "config": "config-file",
      "client-transport-security": "cert-file", "peer-transport-security": "peer-cert-file",
      "ca-file": "cacert",
    ]
    if let flag = named(irregular[plain] ?? plain) { return flag }
    let spellings: [(distance: Int, flag: Self)] = all.flatMap { flag in
      (flag.commandNames + [flag.httpName ?? flag.name, "proxy-" + flag.name]).map {
        (editDistance(String(plain.prefix(100)), $0), flag)
      }
    }
    return spellings.filter { $0.distance <= min(2, plain.count / 3) }.min { $0.distance < $1.distance }?.flag
  }

  static func suggestion(for word: String, prefix: String = "") -> String? {
    meant(by: word).map { " (did you mean \(startupFlagNames.contains($0.name) ? "--" : prefix)\($0.name)?)" }
  }
}
