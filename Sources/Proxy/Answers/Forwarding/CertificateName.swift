import EtcdBase
import EtcdHTTP
import EtcdWire

/// Keeps clients from getting the permissions of the proxy's own certificate.
///
/// Members with `--client-cert-auth` take the certificate's common name for the user of every request that names no other. Even an empty
/// name counts as an authenticated user, who may grant and revoke leases. The proxy's certificate stands for the proxy, not for its
/// clients. Requests that could gain from it are therefore marked as anonymous, in ways that etcd 3.4 also understands.
package enum CertificateName {
  /// Whether a request could gain anything from a certificate without a common name.
  ///
  /// Such a user has no permission for any key, so calls about keys fail either way. They keep the error "permission denied", which
  /// `etcdctl endpoint health` takes for success. That command then lists the alarms, which `/health` shows to everybody. Raising or
  /// disarming an alarm needs root.
  ///
  /// - Parameter isGRPC: the member gets a gRPC call, which the proxy may have translated from JSON.
  static func emptyNameMatters(to head: CallHead?, isGRPC: Bool) -> Bool {
    guard let head, isGRPC else { return true }
    switch head.route.kind {
    case .range, .rangeStream, .put, .deleteRange, .txn, .watch: return head.encoding != .grpc
    default: return head.route.method.name != "Alarm"
    }
  }

  /// - Parameter target: of a request that is no gRPC call, if the certificate has a common name.
  package static func disclaim(_ headers: inout HeaderList, target: Bytes?) {
    // As etcd 3.4: auth/store.go, AuthInfoFromTLS. The client's token still counts.
    headers.add("grpcgateway-accept", "*/*")
    // The JSON gateway itself ignores the name or refuses the request: embed/serve.go, accessController.
    guard let target, !target.starts(with: gateway), !target.starts(with: formerGateway) else { return }
    // As etcd 3.4: v2http/client_auth.go uses the certificate only for requests without credentials, or with empty ones.
    if headers.withValue("authorization", { !$0.allSatisfy { $0 <= 0x20 } }) == true { return }
    headers.remove("authorization")
    headers.add("authorization", noCredentials)
  }

  private static let gateway = "/v3/".bytes
  private static let formerGateway = "/v3beta/".bytes
  /// Not a kind of credentials that members know. An empty user name would end the request at members of 3.4.
  private static let noCredentials = "none"
}
