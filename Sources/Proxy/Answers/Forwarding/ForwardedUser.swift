import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdTelemetry
import EtcdWire

/// Decides for which user a proxy with `--forward-identity` sends a request.
///
/// Requests that need no user get none, so that health checks and passwords also work in front of members that accept no forwarded users.
enum ForwardedUser {
  /// For a call without a token.
  static func ofCall(_ exchange: Exchange, _ route: CallRoute) -> String? {
    route.kind == .health || route.method.name == "Authenticate" ? nil : holder(exchange)
  }

  /// For a request that calls no known method.
  static func ofOther(_ exchange: Exchange) -> String? {
    guard let name = holder(exchange), (exchange.headers["authorization"] ?? "").isEmpty else { return nil }
    let path = exchange.path
    let isPublic = RouteTable.entry(page: path)?.scope == .namespace && path != "/console/user"
    return isPublic ? nil : name
  }

  /// A certificate without a common name leaves its client anonymous.
  private static func holder(_ exchange: Exchange) -> String? {
    exchange.certificateHolder.flatMap { $0.isEmpty ? nil : $0 }
  }
}
