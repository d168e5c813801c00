import Base
import HTTP
import Wire

/// Decides which requests pass a readonly proxy: those that only read.
package enum ReadOnlyRules {
  package enum Verdict: Equatable, Sendable {
    case pass
    /// Pass only if the transaction in the body does nothing but read.
    case passReadingTxn
    case refuse
  }

  /// The gRPC message of a refusal.
  package static let refusal = "etcdproxy: readonly"

  private static let readers: Set<String> = [
    "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream", "/etcdserverpb.Watch/Watch",
    "/etcdserverpb.Lease/LeaseTimeToLive",
    "/etcdserverpb.Lease/LeaseLeases", "/etcdserverpb.Cluster/MemberList", "/etcdserverpb.Maintenance/Status",
    "/etcdserverpb.Maintenance/Hash", "/etcdserverpb.Maintenance/HashKV", "/grpc.health.v1.Health/Check",
    "/grpc.health.v1.Health/List",
  ]
  /// The readers with one request: only these may be sent twice.
  private static let repeatable: Set<String> = readers.filter {
    Wire.Method.at($0)?.kind.streamsRequests == false
  }
  private static let txn = "/etcdserverpb.KV/Txn"

  /// A call of gRPC by its path.
  package static func verdict(call path: String) -> Verdict {
    readers.contains(path) ? .pass : path == txn ? .passReadingTxn : .refuse
  }

  /// The call may be sent twice: it has one request, and changes nothing.
  package static func isSafe(call path: String) -> Bool { repeatable.contains(path) }

  /// Sending the request twice has the same effect as sending it once.
  static func isSafe(_ exchange: Exchange) -> Bool {
    if exchange.isGRPC { return isSafe(call: exchange.path) }
    switch exchange.method {
    case .head, .options: return true
    case .get: return !isWriting(page: exchange.target)
    case .post: return isSafe(gateway: exchange.path)
    default: return false
    }
  }

  // MARK: Pages

  /// Pages that a GET only reads. Unknown pages do not pass: at a discovery service a GET of `/new` makes a token, and a profile under
  /// `/debug` costs the member time.
  private static let pages: Set<String> = [
    "/version", "/health", "/livez", "/readyz", "/v2/keys", "/v2/machines", "/v2/members", "/v2/members/",
    "/v2/members/leader",
    "/v2/stats/self", "/v2/stats/leader", "/v2/stats/store", "/v2/auth/enable", "/v2/auth/users",
    "/v2/auth/roles",
    "/v2/config/local/proxy", "/", "/diagnosis",
    "/diagnosis/cluster", "/diagnosis/events", "/diagnosis/revision",
  ]
  /// Everything below these passes too.
  private static let trees = ["/console/", "/v2/keys/", "/v2/auth/users/", "/v2/auth/roles/"]

  /// A GET or HEAD of this target only reads. The target is decoded as members do it. One with `..` would lead to another page there.
  package static func isReading(page target: Bytes) -> Bool {
    guard let path = RequestTarget(target)?.text else { return false }
    if pages.contains(path) { return true }
    return trees.contains(where: path.hasPrefix) && !path.split(separator: "/").contains("..")
  }

  /// A GET of this target writes. There is one such page: each GET makes a token.
  package static func isWriting(page target: Bytes) -> Bool {
    if target.starts(with: versionTwo) { return false }
    return RequestTarget(target)?.text == "/new"
  }
  private static let versionTwo = "/v2/".bytes

  // MARK: The JSON gateway

  /// nil if the path is not one of the JSON gateway. The path is not decoded: one with escapes does not pass.
  package static func verdict(gateway path: String) -> Verdict? {
    guard path.hasPrefix("/v3/") || path.hasPrefix("/v3beta/") else { return nil }
    return method(gateway: path).map { verdict(call: $0.path) } ?? .refuse
  }

  package static func isSafe(gateway path: String) -> Bool {
    method(gateway: path).map { isSafe(call: $0.path) } ?? false
  }

  static func method(gateway path: String) -> Wire.Method? {
    Wire.Method.atGateway(path.hasPrefix("/v3beta/") ? "/v3/" + path.dropFirst("/v3beta/".count) : path)
  }

  /// Neither branch of the transaction writes.
  package static func onlyReads(_ txn: TxnRequest) -> Bool {
    (txn.success + txn.failure).allSatisfy { operation in
      switch operation.request {
      case .requestRange: true
      case .requestTxn(let inner): onlyReads(inner)
      case .requestPut, .requestDeleteRange, nil: false
      }
    }
  }
}
