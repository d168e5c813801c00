import EtcdBase
import EtcdHTTP
import EtcdPlatform
import EtcdUpstream

/// Where clients reach a proxy.
package struct AdvertisedURLs: Sendable {
  /// If it is not empty, gRPC clients get it as the member list even without `--advertise-self`.
  let address: String
  /// What the operator has set. A flag's default would lead clients to some other process.
  private let configured: [String]
  private let listening: [EndpointURL]

  package init(address: String = "", configured: [String], listening: [EndpointURL]) {
    (self.address, self.configured, self.listening) = (address, configured, listening)
  }

  /// Without a setting, a client is told the address that it has used, which also holds behind a load balancer.
  ///
  /// - Parameter members: their URLs are left out. A proxy gets those from an environment that it shares with a member.
  func urls(for exchange: Exchange, except members: [EndpointURL]) -> [String] {
    let own: [String] = configured.filter { text in
      guard let url = try? EndpointURL(parsing: text) else { return true }
      return !members.contains { $0.isReached(by: url) }
    }
    if !own.isEmpty { return own }
    if let url = try? EndpointURL(parsing: Self.url(String(utf8: exchange.authority), for: exchange)) {
      return [url.text]
    }
    return listening.map {
      $0.isWildcard
        ? EndpointURL(scheme: $0.scheme, host: System.current.hostName, port: $0.port).text : $0.text
    }
  }

  /// HTTP clients need a scheme.
  static func url(_ address: String, for exchange: Exchange) -> String {
    address.contains("://")
      ? address : (exchange.connection?.isSecure == true ? "https://" : "http://") + address
  }
}
