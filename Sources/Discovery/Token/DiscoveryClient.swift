import EtcdBase
import EtcdPlatform

/// Finds the members of a cluster through a token. Blocks its thread, possibly for days. A signal ends the process.
struct DiscoveryClient {
  private let url: DiscoveryURL
  private let fetch: CurlFetch
  private let log: Log

  /// - Parameter proxy: the value of `--discovery-proxy`: a URL, `host:port` or empty.
  init(_ url: String, proxy: String, log: Log) throws(DiscoveryFailure) {
    self.url = try DiscoveryURL(parsing: url)
    self.log = log
    let proxyURL = try Self.proxyURL(proxy)
    fetch = try CurlFetch(proxy: proxyURL)
    if !proxyURL.isEmpty {
      let shown = SecretFlags.redacted(url: proxyURL)
      log(
        .info, "using proxy \(goQuoted(shown))",
        zap: ZapLine(.info, "running proxy with discovery", LogField("proxy-url", shown)))
    }
  }

  /// Registers a member, or only reads, and waits until all members are registered. Returns them: `name=url,…`.
  func find(_ role: DiscoveryProtocol.Role, willRegister: () throws -> Void = {}) throws(DiscoveryFailure)
    -> String
  {
    var conversation = DiscoveryProtocol(url, as: role, log: log)
    var step = conversation.start()
    while true {
      switch step {
      case .ask(let request):
        if conversation.registersNewID {
          do { try willRegister() } catch { throw .refused("cannot record the registration: \(error)") }
        }
        step = conversation.received(fetch.send(request))
      case .rest(let pause):
        System.sleep(for: pause)
        step = conversation.rested()
      case .found(let cluster): return cluster
      case .failed(let failure): throw failure
      }
    }
  }

  /// As etcd 3.4: v2discovery/discovery.go, newProxyFunc, which takes any scheme but HTTP for a host name.
  static func proxyURL(_ text: String) throws(DiscoveryFailure) -> String {
    if text.isEmpty { return "" }
    let url = text.contains("://") ? text : "http://" + text
    let host = url.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" }
    let shown = goQuoted(SecretFlags.redacted(url: text))
    guard !host.isEmpty, url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
      throw .refused("invalid proxy address \(shown): a URL or host:port is expected")
    }
    guard ["http://", "https://", "socks5://", "socks5h://"].contains(where: url.lowercased().hasPrefix) else {
      throw .refused(
        "invalid proxy address \(shown): the scheme must be http, https, socks5 or socks5h")
    }
    return url
  }
}
