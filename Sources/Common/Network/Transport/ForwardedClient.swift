import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings

/// Finds the client of a request that came through proxies.
struct ForwardedClient {
  /// Their `X-Forwarded-For` is believed (`--trusted-proxies`).
  private let proxies: [AddressBlock]

  init(_ settings: ClientPortSettings) { proxies = settings.trustedProxies.compactMap { AddressBlock($0) } }

  func isProxy(_ address: SocketAddress) -> Bool {
    guard !proxies.isEmpty, case .ip(let bytes, _, _) = address.kind else { return false }
    return proxies.contains { $0.contains(bytes) }
  }

  /// The last address that no trusted proxy has: whoever is there could have invented those before it. Nil if the proxies name none.
  func client(in headers: HeaderList) -> SocketAddress? {
    var nearest: SocketAddress?
    let names = headers.values("x-forwarded-for").joined(separator: ",").split(separator: ",")
    for name in names.reversed() {
      let text = trimmed(name)
      guard !text.isEmpty, let address = SocketAddress(literal: text, port: 0) else { return nearest }
      nearest = address
      if !isProxy(address) { return address }
    }
    return nearest
  }
}
