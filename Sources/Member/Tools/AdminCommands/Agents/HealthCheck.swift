import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient

/// Requests a URL again and again, beside whatever else the event loop does. A status from 200 to 299 passes.
final class HealthCheck {
  /// Nil while the check passes.
  private(set) var problem: String? = "no response yet"
  /// The first check has ended.
  private(set) var hasResult: Bool = false
  private let loop: EventLoop
  private let endpoint: String
  private let path: String
  private let timeout: TimeSpan
  private var fetch: PageFetch?
  private var timer: Timer?

  init(_ url: String, on loop: EventLoop, timeout: TimeSpan) throws(Failure) {
    let parsed = ClientEndpoint(url)
    guard let scheme = parsed.scheme, !scheme.isUnix, !parsed.authority.isEmpty,
      !parsed.authority.contains("@"),
      url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }),
      parsed.port != nil || splitHostPort(parsed.authority) == nil
    else {
      throw .badArguments("--check needs a URL such as http://localhost:8080/health, not \(goQuoted(url))")
    }
    let origin: String = "\(scheme.rawValue)://\(parsed.authority)"
    let rest: Substring = url.dropFirst(origin.count).prefix { $0 != "#" }
    self.loop = loop
    self.timeout = timeout
    endpoint = parsed.port != nil ? origin : origin + (scheme.isSecure ? ":443" : ":80")
    path = rest.hasPrefix("/") ? String(rest) : "/" + rest
    timer = Timer(loop, after: .zero) { [unowned self] in check() }
  }

  private func check() {
    do throws(ClientError) {
      // The cluster's certificates and token are not meant for the service.
      fetch = try PageFetch(loop, ClientSettings(endpoints: [endpoint]), endpoint, path, timeout: timeout) {
        [unowned self] outcome in
        switch outcome {
        case .answered: finish(nil)
        case .refused(_, let reason), .noAnswer(let reason), .notUnderstood(let reason): finish(reason)
        }
      }
    } catch { finish(error.description) }
  }

  private func finish(_ problem: String?) {
    self.problem = problem
    hasResult = true
    timer?.once(after: Limits.Agent.checkInterval)
  }
}
