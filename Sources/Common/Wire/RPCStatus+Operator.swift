extension RPCStatus {
  private static let refusals: [RPCStatus] = [
    .userEmpty, .authFailed, .permissionDenied, .certificateRevoked, .proxyCertificateRevoked,
  ]

  /// No member has decided on the request.
  package var isOutage: Bool { [.unavailable, .deadlineExceeded, .cancelled].contains(code) }

  /// The same request will fail until an operator changes a user, a password or a permission.
  package var needsOperator: Bool { Self.needsOperator(message) }

  /// The same for the reason of a canceled watch, which ends with the message of a status.
  package static func needsOperator(_ reason: String) -> Bool {
    refusals.contains { reason.hasSuffix($0.message) }
  }

  /// The client's certificate has an ID, but its user does not have that ID's role.
  package static let certificateRevoked: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: the client certificate was revoked, or is for another cluster; issue a new one with `etcdctl cert NAME`"
  )
  /// The same for the certificate of the proxy that has sent the request.
  package static let proxyCertificateRevoked: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: the proxy's certificate was revoked, or is for another cluster; issue a new one with `etcdctl cert NAME --proxy --host HOST`"
  )

  /// Go etcd reports success for such a change, although the user cannot authenticate with the password.
  package static let noPasswordUser: RPCStatus = RPCStatus(
    .failedPrecondition,
    "etcdserver: the user was added with no_password; delete and add it again to give it a password")
}
