import EtcdBase
import EtcdConfig
import EtcdPlatform
import EtcdTLS

/// Signs the requests and replies of `/join`, so that only processes that were configured for one cluster find each other.
///
/// The key covers the secret, the cluster token and the DNS name. Clusters that share a CA or a secret therefore stay apart when one gets an
/// address that the other had. Without a secret the key is public, and the peer certificates provide the authentication.
package struct JoinCredentials {
  /// A secret with a byte order mark has two keys, and a message gets both signatures. The one that includes the mark comes first,
  /// because a member of 0.6.0 has only that key, and checks only the first signature.
  private let keys: [Bytes]
  /// Those of `--trusted-secret-file`, which only verify.
  private let trustedKeys: [Bytes]
  /// Only TLS authenticates a reply.
  package let requiresTLS: Bool

  package init(_ settings: Settings) throws {
    let scope = ["etcd join", settings.initialClusterToken, settings.join.target?.dnsName ?? ""].joined(
      separator: "\n")
    let file: String = settings.join.secretFile
    try self.init(file.isEmpty ? nil : file, trustedFile: settings.join.trustedSecretFile, scope: scope)
  }

  /// For recovery orders. Their key covers only the secret, because `etcdctl` has no other setting of the members.
  package init(forOrders secretFile: String, trustedFile: String = "") throws {
    try self.init(secretFile, trustedFile: trustedFile, scope: "etcd recovery")
  }

  /// For the log entries that open and close the peer port.
  package init(forRecords secretFile: String, trustedFile: String) throws {
    try self.init(secretFile, trustedFile: trustedFile, scope: "etcd record")
  }

  private init(_ secretFile: String?, trustedFile: String, scope: String) throws {
    func key(_ secret: Bytes) -> Bytes { AuthenticatedCipher.derive(from: secret, for: scope.bytes) }
    requiresTLS = secretFile == nil
    keys = try (secretFile.map { try Self.secrets($0) } ?? [[0]]).map(key)
    trustedKeys = try Self.trustedSecrets(trustedFile).map(key)
  }

  fileprivate static func trustedSecrets(_ path: String) throws -> [Bytes] {
    path.isEmpty ? [] : try secrets(path, flag: "--trusted-secret-file")
  }

  /// The forms of the secret in a file. The last one has no byte order mark, unless it would be too short without.
  fileprivate static func secrets(_ path: String, flag: String = "--join-secret-file") throws -> [Bytes] {
    let bounds = Limits.Join.secretBytes
    let (content, failure) = PipedFiles.read(path, limit: bounds.upperBound + 1)
    if let failure { throw JoinFailure("\(flag): \(failure)") }
    let secret = Secret(content, ignoring: " \t\r\n")
    let forms: [Bytes] = [secret.markedBytes, secret.bytes].compactMap { $0 }
    guard bounds.contains(forms[0].count) else {
      throw JoinFailure(
        "\(flag): \(path) must have \(bounds.lowerBound) to \(bounds.upperBound) bytes. Create it with `openssl rand -hex 32`"
      )
    }
    return forms.filter { bounds.contains($0.count) }
  }

  /// - Parameter request: for a reply, the request, whose nonce keeps an old reply from being replayed.
  package func signatures(of message: Bytes, replyingTo request: Bytes = []) -> [String] {
    Self.signatures(by: keys, of: message, replyingTo: request)
  }

  private static func signatures(by keys: [Bytes], of message: Bytes, replyingTo request: Bytes) -> [String] {
    keys.map { hex(AuthenticatedCipher.derive(from: $0, for: "\(request.count) ".bytes + request + message)) }
  }

  /// Compares hashes of the signatures, so the time that it takes reveals nothing about the right ones.
  package func verifies(_ given: [String], of message: Bytes, replyingTo request: Bytes = []) -> Bool {
    func hash(_ signature: String) -> Bytes { AuthenticatedCipher.derive(from: keys[0], for: signature.bytes) }
    let expected: [Bytes] = Self.signatures(by: keys + trustedKeys, of: message, replyingTo: request).map(hash)
    return given.prefix(2).contains { expected.contains(hash($0)) }
  }
}

extension ClusterSecrets {
  /// - Parameter trustedFile: empty without a second secret.
  package init(secretFile: String, trustedFile: String) throws {
    let forms: [Bytes] = try JoinCredentials.secrets(secretFile)
    self.init(secret: forms[forms.count - 1], trusted: try JoinCredentials.trustedSecrets(trustedFile).last)
  }
}
