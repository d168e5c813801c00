import EtcdBase
import EtcdFetch
import EtcdSettings

/// Sends requests to a discovery service, one at a time. Blocks its thread.
///
/// As etcd 3.4: v2discovery/discovery.go. Follows redirects, and uses only the proxy that is given: the environment's proxy
/// variables are ignored.
final class CurlFetch {
  private let client: WebClient
  private let proxy: String

  /// - Parameter proxy: a URL, or empty for none. Throws if libcurl is not installed.
  init(proxy: String) throws(DiscoveryFailure) {
    self.proxy = proxy
    do throws(WebClient.Missing) { client = try WebClient(proxy: proxy) } catch {
      throw .refused("discovery needs libcurl (Debian's libcurl4): \(error.reason)")
    }
  }

  func send(_ request: FetchRequest) -> FetchResponse {
    var sent = WebRequest(request.method, request.url, replyBytes: Limits.Discovery.replyBytes)
    sent.body = request.body?.bytes
    sent.timeout = request.timeout
    sent.followsRedirects = true
    switch client.send(sent) {
    case .success(let reply):
      return .answered(
        status: reply.status, index: reply.headers["x-etcd-index"].flatMap { UInt64($0) }, body: reply.body)
    case .failure(.unreachable(let reason)):
      let urls = [request.url, proxy].filter { $0.contains("@") }
      return .unreachable(urls.reduce(reason) { $0.replacing($1, with: SecretFlags.redacted(url: $1)) })
    case .failure(.cancelled): broken("a request to a discovery service was cancelled")
    }
  }
}
