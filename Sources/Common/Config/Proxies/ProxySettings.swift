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
}

extension ProxySettings {
  static var addressFlags: [Flag<Self>] {
    [
      Flag(
        "listen-addr", .text(\.listenAddress), "127.0.0.1:23790", "Address to listen on for client connections."
      ),
      Flag(
        "endpoints", .list(\.endpoints), "127.0.0.1:2379",
        "Comma-separated client addresses of the members. Ignored with --discovery-srv."),
      Flag(
        "discovery-srv", .text(\.discoveryDomain), "",
        "DNS domain whose SRV records list the members. Records are refreshed when their TTL expires."),
      Flag(
        "discovery-srv-name", .text(\.discoveryServiceName), "",
        "Suffix of the SRV service name, to distinguish clusters in the same domain."),
      Flag(
        "insecure-discovery", .bool(\.insecureDiscovery), "false",
        "Accept SRV records of members without TLS, and skip verification of discovered members."),
    ]
  }
}
