import EtcdBase
import EtcdConfig
import EtcdHTTP
import EtcdWire

/// The namespace of some clients: which of their requests may pass according to `RouteTable`, and how their messages are rewritten.
package final class NamespaceRules {
  package let namespace: Namespace
  /// By `Method.id`; nil for a method whose rewriting keeps state, and is therefore made for each call.
  private let rewritings: [Rewriting?]
  private let hasNamespace: Bool
  private let isIsolated: Bool
  private let isReadOnly: Bool
  /// Every v3 request must pass the proxy's own gateway, which adds the prefix and respects the owners of keys.
  private let forwardsOnlyKnownPages: Bool

  package init(_ features: ProxyFeatures) {
    let namespace = Namespace(features.namespace.bytes, isIsolated: features.isolatesNamespace)
    self.namespace = namespace
    rewritings = EtcdWire.Method.all.map(namespace.rewriting).map { $0.keepsState ? nil : $0 }
    hasNamespace = !features.namespace.isEmpty
    isIsolated = features.isolatesNamespace
    isReadOnly = features.isReadOnly
    forwardsOnlyKnownPages = features.changesCalls
  }

  package func rewriting(of method: EtcdWire.Method) -> Rewriting {
    rewritings[method.id] ?? namespace.rewriting(of: method)
  }

  /// The error for a call that reaches beyond the namespace; nil if the call may pass.
  ///
  /// Without isolation these calls pass, as at Go's proxy. A readonly proxy is meant for less trusted clients, so it never hands out
  /// the keys of other namespaces.
  package func refusal(of method: EtcdWire.Method) -> RPCStatus? {
    guard isIsolated || hasNamespace && isReadOnly else { return nil }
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
    guard entry.scope == .allKeys && hasNamespace || entry.scope == .cluster && isIsolated else { return true }
    // `etcdctl` recognizes a namespace by this text.
    PlainText.reply(exchange, 403, "this proxy shows only the keys of its name space\n")
    return false
  }
}
