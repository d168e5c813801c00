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
      Flag("listen-addr", .text(\.listenAddress), "127.0.0.1:23790", "Address to accept clients on."),
      Flag(
        "endpoints", .list(\.endpoints), "127.0.0.1:2379",
        "Client addresses of the members, with commas between. Not used with --discovery-srv."),
      Flag(
        "discovery-srv", .text(\.discoveryDomain), "",
        "DNS domain whose SRV records name the members. They are looked up again when they run out."),
      Flag(
        "discovery-srv-name", .text(\.discoveryServiceName), "",
        "Suffix of the service's name in these records."),
      Flag(
        "insecure-discovery", .bool(\.insecureDiscovery), "false",
        "Take records of members without TLS too, and check none of them."),
    ]
  }
}
