import EtcdBase
import EtcdConfig
import EtcdInternalClient
import EtcdTLS

/// Chooses between the certificate files, `--certs-dir` and the join secret, for both API versions.
///
/// Explicit credentials come first. A certificate leaves the secret unread. With a password or token, the secret only verifies the server,
/// unless a CA file does that. Otherwise the secret makes the caller root at every server that uses it.
package struct TLSChoice {
  /// The global flags, besides those of the three files.
  package static let flags: [CommandFlag] = [
    .text("certs-dir", "directory with ca.crt, tls.crt and tls.key, as the command cert writes them"),
    .text(
      "join-secret-file",
      "the members' join secret; acts as root unless other credentials are given (default: $ETCD_JOIN_SECRET_FILE)"
    ),
    .text(
      "trusted-secret-file",
      "a second secret to trust while the join secret is replaced (default: $ETCD_TRUSTED_SECRET_FILE)"),
  ]

  package private(set) var files: TLSSettings
  /// See `ClientSettings.secretTLS`. Empty if the secret is not used.
  package private(set) var secretTLS: [TLSSettings] = []
  /// `etcdctl cert` has written the directory. Its cluster speaks TLS at every client URL, whatever the scheme.
  package private(set) var isIssued: Bool = false

  /// - Parameter hasLogin: a user or a token is given.
  package init(files: TLSSettings, directory: String, hasLogin: Bool, _ flags: FlagValues) throws(Failure) {
    self.files = files
    let secret = try SecretFiles(flags)
    if !directory.isEmpty || flags.isChanged("certs-dir") {
      try use(directory)
      return
    }
    let verifiesLogin: Bool = hasLogin && !files.trustedCAFile.isEmpty
    guard files.isEmpty, !verifiesLogin, let secrets: ClusterSecrets = try secret.read() else { return }
    secretTLS = try Failure.describing { try [.root, .peer(hosts: [])].map(secrets.settings(for:)) }
    if hasLogin { secretTLS[0].material = secretTLS[0].material?.withoutKeyPair }
  }

  private mutating func use(_ directory: String) throws(Failure) {
    // An unset shell variable must not turn a client into root.
    guard !directory.isEmpty else { throw .badArguments("empty string is passed to --certs-dir option") }
    guard files == TLSSettings() else {
      throw .badArguments(
        "--certs-dir cannot be combined with the flags for a certificate, key or CA file, or with their ETCDCTL_ variables"
      )
    }
    files = TLSSettings(CertificateDirectory(directory))
    isIssued = files.issuedCertificate != nil
    if isIssued {
      files.acceptMemberName(only: false)
    } else {
      // Unreadable files would otherwise pass for those of an external CA.
      _ = try Failure.describing(code: .badArguments) { try TLSContext(.client, files) }
    }
  }

  /// True if no connection may be plain, even at an `http` URL from a member list or from DNS. Anybody on the network can make a
  /// handshake fail, so a password goes out in plain text only if the operator has asked for that at every endpoint.
  ///
  /// - Parameter written: the endpoints that the operator has written.
  package func forbidsPlainText(written: [String], sendsPassword: Bool) -> Bool {
    let asksForPlainText: Bool =
      !written.isEmpty && written.allSatisfy { ClientEndpoint($0).scheme?.isSecure == false }
    return isIssued || !secretTLS.isEmpty && sendsPassword && !asksForPlainText
  }
}
