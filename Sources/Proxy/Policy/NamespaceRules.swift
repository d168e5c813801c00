import EtcdBase
import EtcdHTTP
import EtcdSettings
import EtcdWire

/// The namespace of some clients: which of their requests may pass according to `RouteTable`, and how their messages are rewritten.
package final class NamespaceRules {
  package let namespace: Namespace
  /// By `Method.id`; nil for a method whose rewriting keeps state, and is therefore made for each call.
  private let rewritings: [Rewriting?]
  package let hasNamespace: Bool
  /// A readonly tenant. The proxy's own readonly mode can change, so `Admission` has that.
  package let forbidsWrites: Bool
  private let hasOwnCompaction: Bool
  private let isIsolated: Bool
  /// Every v3 request must pass the proxy's own gateway, which adds the prefix and respects the owners of keys.
  private let forwardsOnlyKnownPages: Bool

  /// The rules for all clients. With tenants, they apply to HTTP endpoints and to the calls that need no tenant.
  package init(_ features: ProxyFeatures) {
    namespace = Namespace(features.namespace.bytes, isIsolated: features.isolatesNamespace)
    rewritings = Self.sharedRewritings(in: namespace)
    hasNamespace = !features.namespace.isEmpty || features.hasTenants
    isIsolated = features.isolatesNamespace || features.hasTenants
    forwardsOnlyKnownPages = features.changesCalls
    (forbidsWrites, hasOwnCompaction) = (false, false)
  }

  package init(tenant prefix: Bytes, forbidsWrites: Bool) {
    namespace = Namespace(tenant: prefix)
    rewritings = Self.sharedRewritings(in: namespace)
    (hasNamespace, isIsolated, forwardsOnlyKnownPages, hasOwnCompaction) = (true, true, true, true)
    self.forbidsWrites = forbidsWrites
  }

  private static func sharedRewritings(in namespace: Namespace) -> [Rewriting?] {
    EtcdWire.Method.all.map(namespace.rewriting).map { $0.keepsState ? nil : $0 }
  }

  package func rewriting(of method: EtcdWire.Method) -> Rewriting {
    rewritings[method.id] ?? namespace.rewriting(of: method)
  }

  /// The error for a call that reaches beyond the namespace; nil if the call may pass.
  ///
  /// Without isolation, clients share the cluster as at Go's proxy, but never get a key from outside.
  package func refusal(of method: EtcdWire.Method) -> RPCStatus? {
    guard hasNamespace else { return nil }
    if hasOwnCompaction, method.name == "Compact" { return nil }
    let scope: RouteTable.Scope = RouteTable.calls[method.path]?.scope ?? .allKeys
    return scope == .allKeys || scope == .cluster && isIsolated ? Self.refusal(method.name) : nil
  }

  static func refusal(_ what: String) -> RPCStatus {
    RPCStatus(
      .permissionDenied, "etcdproxy: \(what) concerns the whole cluster, and is not allowed in this namespace")
  }

  /// Returns whether the HTTP request may go to a member. If not, it has been answered.
  ///
  /// An unknown route is not forwarded, because a member may understand it as a v3 request: a gRPC path that arrived over HTTP/1.1
  /// is a gRPC call once the proxy has put it on an HTTP/2 connection.
  package func admits(_ exchange: Exchange) -> Bool {
    guard forwardsOnlyKnownPages else { return true }
    guard let entry = RequestTarget(exchange.target).flatMap({ RouteTable.entry(page: $0.text) }) else {
      PlainText.notFound(exchange)
      return false
    }
    guard hasNamespace, entry.scope != .namespace else { return true }
    let onlyReads: Bool = exchange.method == .get || exchange.method == .head
    if entry.scope == .cluster, onlyReads, !isIsolated { return true }
    // `etcdctl` recognizes a namespace by this text.
    PlainText.reply(exchange, 403, "this proxy shows only the keys of its name space\n")
    return false
  }
}
