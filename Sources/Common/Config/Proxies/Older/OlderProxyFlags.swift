import EtcdBase

/// The flags of `etcd gateway` and `etcd grpc-proxy` whose values need a translation.
struct OlderProxyFlags: Sendable {
  var listenAddress: String = ""
  var metricsAddress: String = ""
  var insecureDiscovery: Bool = false
  /// In the order of the endpoints.
  var weights: [String] = []
  var advertisedAddress: String = ""
  var resolverSeconds: Int = 0
  var sendBytes: Int = 0
  var receiveBytes: Int = 0
  var logsCalls: Bool = false
}

extension ProxyCommand {
  static let helpOfPrinting: String =
    "Print the equivalent configuration file for `etcd proxy`, without passwords, and exit."

  /// Flags that are spelled as in `etcd proxy`.
  static func same(_ names: String...) -> [ProxyFlag.Row] { names.map { ProxyFlag.all[flag: $0] } }

  static let addressFlags: [ProxyFlag.Row] =
    [
      Flag(
        "listen-addr", .text(\.older.listenAddress), "127.0.0.1:23790",
        "Address to listen on for client connections."),
      Flag(
        "endpoints", .list(\.given.endpoints), "127.0.0.1:2379",
        "Comma-separated client addresses of the members. Ignored with --discovery-srv or --join.",
        [.reloads, .guarded]),
      ProxyFlag.all[flag: "discovery-srv"].spelled(
        help: "DNS domain whose SRV records list the members. Records are refreshed when their TTL expires."),
      Flag(
        "insecure-discovery", .bool(\.older.insecureDiscovery), "false",
        "Accept SRV records of members without TLS, and skip verification of discovered members."),
      Flag(
        "endpoint-weights", .list(\.older.weights), "",
        "Load-balancing weights from 1 to 65535, in the order of --endpoints, such as 5,1,1. If empty, the nearest endpoints share the load.",
        .reloads),
    ]
    + same(
      "discovery-srv-name", "join", "peer-trusted-ca-file", "peer-cert-file", "peer-key-file", "nearest-first")

  static let processFlags: [ProxyFlag.Row] =
    [
      ProxyFlag.all[flag: "log-level"].spelled(
        kind: .choice(\.logging.levelName, ["debug", "info", "warn", "error"]),
        help: "Minimum log level: 'debug', 'info', 'warn' or 'error'.")
    ] + same("drain-timeout", "drain-delay", "config-file", "check-config") + [
      ProxyFlag.all[flag: "print-config"].spelled(help: helpOfPrinting)
    ]
}

extension ProxyCommandLine {
  /// The part of the translation that the two commands share.
  func translateAddresses(into settings: inout ProxySettings) {
    settings.listenAddresses = [(older.listenAddress.hasPrefix(":") ? "[::]" : "") + older.listenAddress]
    settings.compatibility.resolvesListenHost = true
    settings.metricsAddresses = older.metricsAddress.isEmpty ? [] : [older.metricsAddress]
    settings.compatibility.syncsEndpoints = true
    settings.features.preference.weightTexts = zip(given.endpoints, older.weights).map {
      "\(authority(ofEndpoint: $0))=\($1)"
    }
    settings.endpoints =
      given.join.isEmpty && discovery.domain.isEmpty ? given.endpoints.filter { !$0.isEmpty } : []
    guard !discovery.domain.isEmpty else { return }
    settings.recordKind = "client"
    settings.requiresTLS = !older.insecureDiscovery
    settings.compatibility.checksRecords = !older.insecureDiscovery
  }

  /// Why the flags that name the members and the listen address do not fit together; nil if they do.
  var faultOfAddresses: String? {
    if splitHostPort(older.listenAddress).flatMap({ UInt16($0.port) }) == nil {
      return "failed to validate listen address: \(older.listenAddress)"
    }
    return given.join.isEmpty ? faultWithoutJoin : faultOfJoin
  }

  private var faultOfJoin: String? {
    if !older.weights.isEmpty { return "--endpoint-weights cannot be used with --join" }
    if !discovery.domain.isEmpty { return "--join cannot be used with --discovery-srv" }
    if given.peerTLS.certificateFile.isEmpty != given.peerTLS.keyFile.isEmpty {
      return "--peer-cert-file and --peer-key-file must be given together"
    }
    do { _ = try given.joinTarget() } catch { return error.text }
    return nil
  }

  private var faultWithoutJoin: String? {
    if given.peerTLS != TLSFiles() { return "the --peer-* flags need --join" }
    if older.weights.isEmpty { return nil }
    guard older.weights.allSatisfy({ UInt16($0) ?? 0 > 0 }) else {
      return
        "invalid endpoint-weights \(goQuoted(older.weights.joined(separator: ","))): they must be numbers from 1 to 65535"
    }
    guard discovery.domain.isEmpty, older.weights.count == given.endpoints.count else {
      return "endpoint-weights needs a weight for each of --endpoints; it does not go with --discovery-srv"
    }
    return nil
  }
}
