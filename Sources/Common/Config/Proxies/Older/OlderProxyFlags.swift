import EtcdBase

/// The flags of `etcd gateway` and `etcd grpc-proxy` whose values need a translation.
struct OlderProxyFlags: Sendable {
  var listenAddress: String = ""
  var metricsAddress: String = ""
  var insecureDiscovery: Bool = false
  var advertisedAddress: String = ""
  var resolverSeconds: Int = 0
  var sendBytes: Int = 0
  var receiveBytes: Int = 0
  var logsCalls: Bool = false
}

extension ProxyCommand {
  static let helpOfPrinting: String =
    "Print the equivalent configuration file for `etcd proxy`, without passwords, and exit."

  static let addressFlags: [ProxyFlag.Row] = [
    Flag(
      "listen-addr", .text(\.older.listenAddress), "127.0.0.1:23790",
      "Address to listen on for client connections."),
    Flag(
      "endpoints", .list(\.given.endpoints), "127.0.0.1:2379",
      "Comma-separated client addresses of the members. Ignored with --discovery-srv.", .restricts),
    ProxyFlag.all[flag: "discovery-srv"].spelled(
      help: "DNS domain whose SRV records list the members. Records are refreshed when their TTL expires."),
    ProxyFlag.all[flag: "discovery-srv-name"],
    Flag(
      "insecure-discovery", .bool(\.older.insecureDiscovery), "false",
      "Accept SRV records of members without TLS, and skip verification of discovered members."),
  ]

  /// The only flags that Go's commands lack.
  static let startupFlags: [ProxyFlag.Row] = [
    ProxyFlag.all[flag: "check-config"], ProxyFlag.all[flag: "print-config"].spelled(help: helpOfPrinting),
  ]
}

extension ProxyCommandLine {
  /// The part of the translation that the two commands share.
  func translateAddresses(into settings: inout ProxySettings) {
    settings.listenAddresses = [(older.listenAddress.hasPrefix(":") ? "[::]" : "") + older.listenAddress]
    settings.compatibility.resolvesListenHost = true
    settings.compatibility.syncsEndpoints = true
    settings.endpoints = discovery.domain.isEmpty ? given.endpoints.filter { !$0.isEmpty } : []
    guard !discovery.domain.isEmpty else { return }
    settings.recordKind = "client"
    settings.requiresTLS = !older.insecureDiscovery
    settings.compatibility.checksRecords = !older.insecureDiscovery
  }

  var faultOfListenAddress: String? {
    guard splitHostPort(older.listenAddress).flatMap({ UInt16($0.port) }) == nil else { return nil }
    return "failed to validate listen address: \(older.listenAddress)"
  }
}
