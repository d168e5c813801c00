import EtcdBase
import EtcdHTTP
import EtcdPlatform
import EtcdTelemetry

/// A proxy's `/livez` and `/readyz`, in the format of a member's.
///
/// Liveness covers only the process, because a restart of the proxy does not fix the cluster.
package struct ProbePages {
  /// `run` calls back once, with nil or with the reason why the proxy is not ready.
  package typealias Check = (name: String, run: (@escaping (String?) -> Void) -> Void)

  /// Shared by all threads of the proxy.
  static let isShuttingDown: PerProcess<Bool> = PerProcess { false }
  package static var reportsShutdown: Bool { isShuttingDown.value }

  private static let livenessPath: Bytes = "/livez".bytes
  private static let readinessPath: Bytes = "/readyz".bytes

  private let readiness: [Check]

  package init(readiness: [Check]) {
    self.readiness =
      [("shutdown", { $0(Self.isShuttingDown.value ? "the proxy is shutting down" : nil) })] + readiness
  }

  package static func serves(_ exchange: Exchange) -> Bool {
    exchange.isPage(livenessPath) || exchange.isPage(readinessPath)
  }

  func serve(_ exchange: Exchange) {
    guard exchange.method == .get || exchange.method == .head || exchange.isOptionsProbe else {
      // A preflight request must succeed, or a web page could not read why the proxy is not ready.
      if exchange.method == .options { return exchange.respond(200) }
      return PlainText.methodNotAllowed(exchange, allow: "GET")
    }
    let query = Query((exchange.query ?? "").bytes)
    let checks =
      exchange.isPage(Self.livenessPath) ? [] : readiness.filter { !query.values("exclude").contains($0.name) }
    Self.run(checks[...], passed: "", isVerbose: query.contains("verbose"), exchange)
  }

  /// Stops at the first failure.
  private static func run(_ checks: ArraySlice<Check>, passed: String, isVerbose: Bool, _ exchange: Exchange) {
    guard let check = checks.first else { return PlainText.page(exchange, (isVerbose ? passed : "") + "ok\n") }
    check.run { problem in
      if let problem {
        return PlainText.reply(exchange, 503, "\(passed)[-]\(check.name) failed: \(problem)\n\n")
      }
      run(checks.dropFirst(), passed: "\(passed)[+]\(check.name) ok\n", isVerbose: isVerbose, exchange)
    }
  }
}
