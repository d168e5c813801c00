/// Settings that the gateway and the gRPC proxy share: the listen address, and how to find the members.
package protocol ProxySettings: Sendable {
  /// `host:port`.
  var listenAddress: String { get set }
  /// Each a `host:port` or a URL. Not used if `discoveryDomain` is set.
  var endpoints: [String] { get set }
  /// Domain whose SRV records name the members. Empty: use `endpoints`.
  var discoveryDomain: String { get set }
  var discoveryServiceName: String { get set }
  var insecureDiscovery: Bool { get set }
  var join: ProxyJoinSettings { get set }
}

extension ProxySettings {
  /// Why the flags that name the members do not fit together; nil if they do.
  func faultOfEndpoints(_ preference: EndpointSettings) -> String? {
    if join.target != nil, !preference.weightTexts.isEmpty {
      return "--endpoint-weights cannot be used with --join"
    }
    return join.fault(usesSRV: !discoveryDomain.isEmpty)
      ?? preference.fault(among: endpoints, inDNS: !discoveryDomain.isEmpty)
  }

  static var addressFlags: [Flag<Self>] {
    [
      Flag(
        "listen-addr", .text(\.listenAddress), "127.0.0.1:23790", "Address to listen on for client connections."
      ),
      Flag(
        "endpoints", .list(\.endpoints), "127.0.0.1:2379",
        "Comma-separated client addresses of the members. Ignored with --discovery-srv or --join."),
      Flag(
        "discovery-srv", .text(\.discoveryDomain), "",
        "DNS domain whose SRV records list the members. Records are refreshed when their TTL expires."),
      Flag(
        "discovery-srv-name", .text(\.discoveryServiceName), "",
        "Suffix of the SRV service name, to distinguish clusters in the same domain."),
      Flag(
        "insecure-discovery", .bool(\.insecureDiscovery), "false",
        "Accept SRV records of members without TLS, and skip verification of discovered members."),
      Flag(
        "join", .text(\.join.text), "",
        "Find the members as `etcd --join` does, and follow their changes. The member list is read from their peer ports."
      ),
      Flag(
        "peer-trusted-ca-file", .text(\.join.peerTLS.trustedCAFile), "",
        "CA bundle used to verify peer ports, with --join."),
      Flag(
        "peer-cert-file", .text(\.join.peerTLS.certificateFile), "",
        "Client certificate for peer ports, with --join."),
      Flag("peer-key-file", .text(\.join.peerTLS.keyFile), "", "Private key for --peer-cert-file."),
    ]
  }
}
