/// Why a member that runs cannot be talked to. Starting or replacing it does not help.
package enum LinkObstacle: Sendable {
  /// One side does not accept the other's certificate.
  case certificate
  /// It has another cluster ID.
  case otherCluster
  /// It has the same cluster ID, but its data is of another history or is missing.
  case otherHistory
  /// It runs a release of etcd-swift before 0.6.0.
  case unsupportedRelease

  /// The reason that members give for `otherHistory`.
  package static let otherHistoryText: String =
    "history mismatch: the two members' data does not belong together"

  /// The reason that members give for `otherCluster`.
  package static let otherClusterText: String =
    "cluster ID mismatch: it was first started with another --initial-cluster-token or --initial-cluster"

  /// The reason that members give for `unsupportedRelease`. The refused peer logs it too, up to 256 bytes.
  package static let unsupportedReleaseText: String =
    "unsupported release: etcd-swift before 0.6.0 cannot run beside 0.7.0 or later. Upgrade every member to 0.6.0 first, "
    + "or stop all members and upgrade them together"

  /// The member has refused the caller's certificate. Otherwise the caller has refused the member's.
  package static func blamesCaller(_ reason: String) -> Bool { reason.contains("remote error") }

  /// Reads the reason of a failure. Reasons come as text, also from Go etcd. Nil for silence.
  package init?(reason: String) {
    if reason.contains("cluster ID mismatch") {
      self = .otherCluster
    } else if reason.contains("history mismatch") {
      self = .otherHistory
    } else if reason.contains("unsupported release") {
      self = .unsupportedRelease
    } else if reason.contains("x509: ") || reason.contains("tls: ") && reason.contains("certificate") {
      self = .certificate
    } else {
      return nil
    }
  }
}
