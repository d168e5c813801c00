import EtcdBase
import EtcdHTTP
import EtcdWire

extension Exchange {
  /// Rewrites the path into its one canonical spelling, with only the escapes that are necessary.
  ///
  /// Members decode a path before they route it, so `/%763/kv/put` is a put to them. A proxy that decides by the path must therefore
  /// decide on this form, and forward this form. A malformed escape is left as it is: it matches no route here, and members answer 400.
  package func normalizeTarget() {
    let end: Int = pathCount
    guard target[..<end].contains(UInt8(ascii: "%")), let path = PercentEncoding.decoded(target[..<end]) else {
      return
    }
    replaceTarget(PercentEncoding.path(path).bytes + target[end...])
  }

  /// The request is for the JSON gateway. Call `normalizeTarget` first.
  package var isForGateway: Bool {
    target.starts(with: Self.gateway) || target.starts(with: Self.formerGateway)
  }

  /// The RPC that the request calls, over gRPC or through the JSON gateway; nil for any other request.
  package var calledMethod: EtcdWire.Method? {
    isGRPC ? EtcdWire.Method.at(path) : ReadOnlyRules.method(gateway: path)
  }

  /// The request asks to open a WebSocket to the JSON gateway.
  package var opensWebSocket: Bool {
    guard method == .get, !isHTTP2, isForGateway else { return false }
    if case .notRequested = WebSocket.handshake(self) { return false }
    return true
  }

  private static let gateway: Bytes = "/v3/".bytes
  private static let formerGateway: Bytes = "/v3beta/".bytes
}
