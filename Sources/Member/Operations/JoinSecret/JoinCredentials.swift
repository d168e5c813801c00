import EtcdBase
import EtcdConfig
import EtcdPlatform
import EtcdTLS

/// Signs the requests and replies of `/join`, so that only processes that were configured for one cluster find each other.
///
/// The key covers the secret, the cluster token and the DNS name. Clusters that share a CA or a secret therefore stay apart when one gets an
/// address that the other had. Without a secret the key is public, and the peer certificates provide the authentication.
package struct JoinCredentials {
  private let key: Bytes
  /// Only TLS authenticates a reply.
  package let requiresTLS: Bool

  package init(_ settings: Settings, log: Log = .silent) throws {
    requiresTLS = settings.join.secretFile.isEmpty
    let scope = ["etcd join", settings.initialClusterToken, settings.join.target?.dnsName ?? ""].joined(
      separator: "\n")
    key = AuthenticatedCipher.derive(
      from: requiresTLS ? [0] : try Self.secret(settings.join.secretFile, log), for: scope.bytes)
  }

  /// For recovery orders. Their key covers only the secret, because `etcdctl` has no other setting of the members.
  package init(forOrders secretFile: String) throws {
    requiresTLS = false
    key = AuthenticatedCipher.derive(from: try Self.secret(secretFile, .silent), for: "etcd recovery".bytes)
  }

  private static func secret(_ path: String, _ log: Log) throws -> Bytes {
    let bounds = Limits.Join.secretBytes
    var (bytes, failure) = PipedFiles.read(path, limit: bounds.upperBound + 1)
    if let failure { throw JoinFailure("--join-secret-file: \(failure)") }
    if let mark = ByteOrderMark(startOf: bytes) {
      log(.warning, mark.warning(about: "the join secret in \(path)"))
    }
    while let last = bytes.last, " \t\r\n".utf8.contains(last) { bytes.removeLast() }
    guard bounds.contains(bytes.count) else {
      throw JoinFailure(
        "--join-secret-file: \(path) must have \(bounds.lowerBound) to \(bounds.upperBound) bytes. Create it with `openssl rand -hex 32`"
      )
    }
    return bytes
  }

  /// - Parameter request: for a reply, the request, whose nonce keeps an old reply from being replayed.
  package func signature(of message: Bytes, replyingTo request: Bytes = []) -> String {
    hex(AuthenticatedCipher.derive(from: key, for: "\(request.count) ".bytes + request + message))
  }

  /// Compares hashes of the signatures, so the time that it takes reveals nothing about the right one.
  package func verifies(_ given: String?, of message: Bytes, replyingTo request: Bytes = []) -> Bool {
    signature(of: (given ?? "").bytes) == signature(of: signature(of: message, replyingTo: request).bytes)
  }
}
