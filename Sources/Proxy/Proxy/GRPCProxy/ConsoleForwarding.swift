import EtcdBase
import EtcdDownstream
import EtcdHTTP
import EtcdPolicy

/// Forwards `/version`, `/history` and the requests of the console at a proxy that forwards no other pages.
final class ConsoleForwarding: ProxyPart {
  private let hasConsole: Bool

  init(_ forwarder: Forwarder) {
    hasConsole = forwarder.hasConsole
    super.init()
    next = forwarder
  }

  override func requestBegan(_ exchange: Exchange) {
    let passes: Bool =
      exchange.isPage(Self.version) || exchange.isPage(Self.history) || hasConsole && Self.isWanted(exchange)
    passes ? super.requestBegan(exchange) : PlainText.notFound(exchange)
  }

  /// The page itself, the state of the members, and calls of the JSON gateway.
  static func isWanted(_ exchange: Exchange) -> Bool {
    if exchange.method == .post || exchange.opensWebSocket { return exchange.target.starts(with: gateway) }
    guard exchange.method == .get || exchange.method == .head else { return false }
    return exchange.target == root || exchange.target.starts(with: console)
      || diagnosis.contains(where: exchange.isPage)
  }

  private static let version: Bytes = "/version".bytes
  private static let history: Bytes = History.path.bytes
  private static let root = "/".bytes
  private static let gateway = "/v3/".bytes
  private static let console = "/console/".bytes
  private static let diagnosis: [Bytes] = ["cluster", "events", "revision"].map { "/diagnosis/\($0)".bytes }
}
