import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdTCPGateway
import EtcdTLS
import EtcdUpstream

extension ProxyConfiguration {
  /// `etcd gateway start`. As etcd 3.4: etcdmain/gateway.go, startGateway.
  init(_ settings: GatewaySettings) throws {
    var upstream: UpstreamSettings = .passingThrough(
      TLSSettings(certFile: settings.certificateFile, keyFile: settings.keyFile))
    // Zero means five minutes, as in etcd 3.4.
    if settings.isSet("retry-delay") {
      upstream.timings.failureWait = settings.retryDelay > .zero ? settings.retryDelay : .seconds(300)
    }
    upstream.sendsProxyProtocol = settings.sendsProxyProtocol
    let isListed: Bool = settings.join.target == nil && settings.discoveryDomain.isEmpty
    try self.init(
      settings, endpoints: settings.endpoints.filter { isListed && !$0.isEmpty }.map(Self.authority),
      settings.preference,
      upstream, tls: TLSSettings(trustedCAFile: settings.trustedCAFile))
    (source.followsRecordWeights, ports.threads) = (true, settings.threads)
    listenURLs = [try Self.listenURL(settings.listenAddress, isSecure: false)]
    guard !settings.metricsAddress.isEmpty else { return }
    do { metricsURLs = [try EndpointURL(parsing: "http://" + settings.metricsAddress)] } catch {
      throw ProxyFailure(
        "failed to validate metrics address \(goQuoted(settings.metricsAddress)): it must be host:port")
    }
  }

  static func authority(_ text: String) throws -> String {
    let rest: String =
      text.firstRange(of: "://").map { String(text[$0.upperBound...].prefix { $0 != "/" }) } ?? text
    guard let (_, port) = splitHostPort(rest), UInt16(port) != nil else {
      throw ProxyFailure("error parsing endpoint \(goQuoted(text))")
    }
    return rest
  }

  /// Checks the gateway's first endpoints as etcd 3.4 does, and with its texts. Blocks during the lookups.
  ///
  /// - Parameter listenAddress: as the operator wrote it.
  func checkHosts(of urls: [EndpointURL], listenAddress: String) throws {
    let own: [SocketAddress] = Resolver.addressesNow(
      of: splitHostPort(listenAddress)?.host ?? "", port: listenURLs.first?.portNumber ?? 0)
    var unknown: [String] = []
    for url in urls {
      let found: [SocketAddress] = Resolver.addressesNow(of: url.host, port: url.portNumber ?? 0)
      if found.isEmpty { unknown.append(url.host) }
      if let loop = found.first(where: { address in own.contains { $0.leads(to: address) } }) {
        throw ProxyFailure(
          "SRV or endpoint (\(url.authority)->\(loop)) should not resolve to the gateway listen addr (\(listenAddress))"
        )
      }
    }
    // One unknown host in DNS must not keep the others from serving. In `--endpoints` it is a typing error.
    if let host = unknown.first, try unknown.count == urls.count || source.listedEndpoints() != nil {
      throw ProxyFailure("failed to resolve endpoint host: \(host)")
    }
  }
}
