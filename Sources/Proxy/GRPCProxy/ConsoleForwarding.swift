import Base
import HTTP
import Telemetry

/// Forwards `/version` and the requests of the console at a proxy that forwards no other pages. It connects to members with the first of them.
final class ConsoleForwarding: ProxyPart {
  /// Nil before the first request.
  private(set) var forwarder: Forwarder?
  private let makeForwarder: () throws -> Forwarder
  private let log: Log

  /// `--enable-console`.
  let hasConsole: Bool

  init(_ makeForwarder: @escaping () throws -> Forwarder, hasConsole: Bool, log: Log) {
    self.hasConsole = hasConsole
    self.makeForwarder = makeForwarder
    self.log = log
  }

  override func requestBegan(_ exchange: Exchange) {
    guard exchange.isPage(Self.version) || hasConsole && Self.isWanted(exchange) else {
      return PlainText.notFound(exchange)
    }
    do {
      let forwarder = try forwarder ?? makeForwarder()
      self.forwarder = forwarder
      next = forwarder
      forwarder.requestBegan(exchange)
    } catch {
      log(.warning, "the console cannot reach the members: \(error)")
      PlainText.reply(exchange, 503, "the members cannot be reached: \(error)\n")
    }
  }

  /// The page itself, the state of the members, and calls of the JSON gateway.
  private static func isWanted(_ exchange: Exchange) -> Bool {
    if exchange.method == .post { return exchange.target.starts(with: gateway) }
    guard exchange.method == .get || exchange.method == .head else { return false }
    return exchange.target == root || exchange.target.starts(with: console) || exchange.isPage(diagnosis)
  }

  private static let version: Bytes = "/version".bytes
  private static let root = "/".bytes
  private static let gateway = "/v3/".bytes
  private static let console = "/console/".bytes
  private static let diagnosis = "/diagnosis/cluster".bytes
}
