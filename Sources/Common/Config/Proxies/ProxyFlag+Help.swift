import EtcdBase

extension ProxyFlag {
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

        # In front of a cluster with a join secret, after `etcdctl cert edge --proxy --host proxy.example.com`
        etcd proxy --readonly --discovery-srv example.com --listen-addr 0.0.0.0:2379 --certs-dir edge

        # TLS for clients, for the members' client ports, and for the peer ports that a discovery URL names
        etcd proxy --readonly --discovery https://discovery.example.com/TOKEN --listen-addr 0.0.0.0:2379 \\
          --cert-file proxy.pem --key-file proxy-key.pem \\
          --cacert ca.pem --cert client.pem --key client-key.pem \\
          --peer-trusted-ca-file ca.pem --peer-cert-file peer.pem --peer-key-file peer-key.pem

      \(Help.wrapped(sourcesText, width: 100).joined(separator: "\n"))

      """
    return groups.reduce(introduction) { text, group in
      text + "\n\(group.title):\n"
        + group.flags.map { Help.entry($0.name, $0.defaultText, $0.help) }.joined()
    }
  }

  /// Names from other command lines, with the flags that stand for them.
  private static let otherNames: [String: String] = [
    "proxy": "readonly", "debug": "log-level", "insecure-discovery": "require-tls",
    "discovery-url": "discovery", "config": "config-file",
    "client-transport-security": "cert-file", "peer-transport-security": "peer-cert-file", "ca-file": "cacert",
    "listen-client-urls": "listen-addr", "listen-metrics-urls": "metrics-addr", "client-cert-file": "cert",
    "client-key-file": "key", "trusted-ca": "trusted-ca-file", "client-auth": "client-cert-auth",
    "peer-auto-tls": "peer-insecure-skip-tls-verify", "listen-cipher-suites": "cipher-suites",
    "retry-delay": "failure-wait",
    "endpoints-auto-sync-interval": "refresh-interval", "max-send-bytes": "max-request-bytes",
    "max-recv-bytes": "max-response-bytes",
  ]

  /// The flag that an unknown name stands for on another command line, or by a typing mistake.
  static func meant(by word: String) -> Row? {
    let plain: String = word.lowercased().replacing("_", with: "-")
    let spellings: [(text: String, flag: String)] =
      all.flatMap { flag in ["", "proxy-", "experimental-"].map { ($0 + flag.name, flag.name) } }
      + otherNames.sorted(by: <).map { ($0, $1) }
    let distances = spellings.map {
      (distance: editDistance(String(plain.prefix(100)), $0.text), flag: $0.flag)
    }
    return distances.filter { $0.distance <= min(2, plain.count / 3) }.min { $0.distance < $1.distance }.map {
      all[flag: $0.flag]
    }
  }

  static func suggestion(for word: String, prefix: String = "") -> String? {
    meant(by: word).map { " (did you mean \($0.traits.contains(.startup) ? "--" : prefix)\($0.name)?)" }
  }
}
