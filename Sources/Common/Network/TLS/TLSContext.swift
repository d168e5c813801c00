import CEtcdOpenSSL
import EtcdBase
import EtcdPlatform
import Glibc
import Synchronization

/// The settings and certificates that all sessions of one listener or one client share.
///
/// Each new session first checks whether the key pair, the trusted CA file or the revocation lists have changed, and reloads them.
/// If a key pair or CA file is unusable, the previous one stays in use. The two are reloaded independently, so that a mistake in
/// one does not hold back the other. etcd reads the CA file only at startup.
///
/// Sessions are never resumed and no verdict is cached, so every handshake is verified against the current files. The owner of an
/// established session has its `VerifiedPeer` reviewed.
///
/// Threads for handshakes may ask for sessions while the loop uses the context.
package final class TLSContext {
  package enum Role: Sendable { case server, client }

  /// What became of a changed CA file or revocation file.
  package enum TrustChange: Equatable, Sendable {
    /// The CA file was reloaded, and has certificates with these subjects.
    case reloaded(subjects: [String])
    /// The CA file is unusable, and the previous CAs stay in use.
    case keptPrevious(TLSError)
    /// The revocation file is unusable, and every certificate is refused.
    case unreadableRevocations(TLSError)
  }

  package let role: Role
  package let settings: TLSSettings
  /// A changed key pair could not be used. Called by the thread that noticed; set it before the first session.
  package var onReloadFailure: ((TLSError) -> Void)?
  /// Called once for each version of a file, by the thread that noticed; set it before the first session.
  package var onTrustChange: ((TrustChange) -> Void)?

  /// True once a certificate of ours had a common name. Peers may take it for a user's name, also on connections made before a
  /// reload.
  package var hasShownName: Bool { locked { didShowName } }

  /// The protocol list for ALPN: each name after a byte with its length. Not an array: OpenSSL keeps an address in it.
  fileprivate let protocolList: UnsafeMutableBufferPointer<UInt8>
  /// Held by whoever uses the variables below.
  private let lock = Mutex(())
  private var didShowName = false
  private var context: OpaquePointer
  private var pair: KeyPair?
  private var stamps: [FileStamp]
  private var trust: Trust
  private var trustedStamp: FileStamp
  /// The last version of the CA file that was reported as unusable.
  private var refusedStamp: FileStamp?
  /// When `trust(at:)` last looked at the files.
  private var refreshedAt: Instant?

  /// Reads every file once, so that errors show at start.
  package init(_ role: Role, _ settings: TLSSettings) throws(TLSError) {
    self.role = role
    self.settings = settings
    if !settings.allowedCNs.isEmpty, !settings.allowedHostnames.isEmpty {
      throw TLSError(
        "AllowedCN and AllowedHostname are mutually exclusive (cn=\(goQuoted(settings.allowedCNs)), "
          + "hostname=\(goQuoted(settings.allowedHostnames)))")
    }
    if settings.certFile.isEmpty != settings.keyFile.isEmpty || role == .server && settings.isEmpty {
      throw TLSError(
        "KeyFile and CertFile must both be present[key: \(settings.keyFile), cert: \(settings.certFile)]")
    }
    stamps = Self.stamps(settings)
    trustedStamp = FileStamp(settings.trustedCAFile)
    let trusted: TrustedCertificates = try TrustedCertificates(settings)
    trust = Trust(trusted, settings)
    pair = settings.isEmpty ? nil : try KeyPair(settings)
    context = try Self.make(role, settings, pair, trusted)
    let list: Bytes = settings.protocols.flatMap { [UInt8($0.utf8.count)] + $0.bytes }
    protocolList = .allocate(capacity: list.count)
    _ = protocolList.initialize(from: list)
    // All properties are set: if this throws, `deinit` frees them.
    try checkOwnName(in: context)
    offerProtocols()
  }

  deinit {
    SSL_CTX_free(context)
    protocolList.deallocate()
  }

  private func locked<Result>(_ body: () -> Result) -> Result {
    lock.withLock { _ in TransferBox(body()) }.value
  }

  /// The certificate that sessions show; nil without one.
  var own: ParsedCertificate? {
    locked { SSL_CTX_get0_certificate(context).flatMap { try? ParsedCertificate(sharing: $0) } }
  }

  /// The certificates that the next session trusts, as of the last reload.
  var currentlyTrusted: TrustedCertificates { locked { trust.authorities } }

  var ownChain: [ParsedCertificate] { locked { pair?.chain ?? [] } }

  /// What the files say, for the review of open connections.
  func trust(at now: Instant) -> Trust {
    locked {
      if refreshedAt.map({ now - $0 >= Limits.Auth.trustRefreshTime }) ?? true {
        refreshedAt = now
        reloadTrust()
      }
      return trust
    }
  }

  /// The reason why peers may refuse our certificate, though we use it; nil if there is none.
  package var weakness: String? {
    guard let own, let key = X509_get0_pubkey(own.pointer) else { return nil }
    defer { extendLifetime(own) }
    if own.notAfter < System.wallSeconds { return "it has expired: renew it" }
    let bits = EVP_PKEY_get_bits(key)
    if EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA, bits < 2048 {
      return "its RSA key has \(bits) bits, which is too few to be safe: make one of 2048"
    }
    let isSHA1 = [NID_sha1WithRSAEncryption, NID_ecdsa_with_SHA1].contains(X509_get_signature_nid(own.pointer))
    return isSHA1 ? "it is signed with SHA-1, which others refuse: have it signed with SHA-256" : nil
  }

  /// Our certificate has extended key usages, and none of them allows this role.
  package func lacksUsage(for role: Role) -> Bool { own?.allows(role == .server ? .server : .client) == false }

  private func checkOwnName(in context: OpaquePointer) throws(TLSError) {
    guard let own = SSL_CTX_get0_certificate(context) else { return }
    let name = PeerCertificate(own).commonName
    if name.isEmpty { return }
    if settings.requiresEmptyCN {
      // The text begins as in etcd 3.4: pkg/transport/listener.go, ClientConfig.
      throw TLSError(
        "cert has non empty Common Name (\(name)): \(settings.certFile); members would take every client for that user, "
          + "so use one without a Common Name")
    }
    didShowName = true
  }

  /// A new session for an accepted connection, or for a client's connection to `host` (a name or an address; ignored by servers).
  package func session(host: String = "") -> TLSSession {
    locked {
      reload()
      guard let ssl = SSL_new(context) else { broken("OpenSSL gave no session") }
      let host: String = settings.serverName.isEmpty ? withoutZone(host) : settings.serverName
      return TLSSession(self, ssl, host: host, trust: trust)
    }
  }

  // MARK: Files

  private static func stamps(_ settings: TLSSettings) -> [FileStamp] {
    settings.certFile.isEmpty ? [] : [FileStamp(settings.certFile), FileStamp(settings.keyFile)]
  }

  /// etcd 3.4 reads the pair at each handshake. We read it only when the files have changed.
  func reloadIfChanged() { locked { reload() } }

  private func reload() {
    reloadPair()
    reloadTrust()
  }

  private func reloadTrust() {
    reloadTrusted()
    if let failure = trust.reload() { onTrustChange?(.unreadableRevocations(failure)) }
  }

  private func reloadPair() {
    let fresh = Self.stamps(settings)
    guard fresh != stamps else { return }
    do throws(TLSError) {
      try use(KeyPair(settings, isStrict: true), trust.authorities)
      stamps = fresh
    } catch {
      // Keep the old stamps, so that the next session tries again: the second file may not be written yet.
      onReloadFailure?(error)
    }
  }

  private func reloadTrusted() {
    guard !settings.trustedCAFile.isEmpty else { return }
    let fresh = FileStamp(settings.trustedCAFile)
    defer { trust.isCAFileUsable = fresh == trustedStamp }
    guard fresh != trustedStamp else { return }
    do throws(TLSError) {
      try use(pair, TrustedCertificates(file: settings.trustedCAFile, isStrict: true))
      (trustedStamp, refusedStamp) = (fresh, nil)
      onTrustChange?(.reloaded(subjects: trust.authorities.subjects))
    } catch {
      // The next session tries again, because the cause may be temporary, such as a lack of file descriptors.
      if refusedStamp != fresh { onTrustChange?(.keptPrevious(error)) }
      refusedStamp = fresh
    }
  }

  /// Replaces OpenSSL's context, which holds the key pair and the CA names that are sent to clients. Changes nothing if it throws.
  private func use(_ pair: KeyPair?, _ trusted: TrustedCertificates) throws(TLSError) {
    let made: OpaquePointer = try Self.make(role, settings, pair, trusted)
    do throws(TLSError) { try checkOwnName(in: made) } catch {
      SSL_CTX_free(made)
      throw error
    }
    SSL_CTX_free(context)  // sessions in use hold their own reference
    context = made
    self.pair = pair
    trust.authorities = trusted
    offerProtocols()
  }

  // MARK: ALPN

  private func offerProtocols() {
    guard !protocolList.isEmpty else { return }
    if role == .client {
      SSL_CTX_set_alpn_protos(context, protocolList.baseAddress, UInt32(protocolList.count))
    } else {
      SSL_CTX_set_alpn_select_cb(context, selectProtocol, Unmanaged.passUnretained(self).toOpaque())
    }
  }
}

/// Chooses the first of our protocols that the client offers. Without one, the handshake goes on without ALPN.
private let selectProtocol: SSL_CTX_alpn_select_cb_func = { _, out, outCount, offered, count, context in
  guard let context else { return SSL_TLSEXT_ERR_NOACK }
  let own: UnsafeMutableBufferPointer<UInt8> = Unmanaged<TLSContext>.fromOpaque(context)
    ._withUnsafeGuaranteedRef { $0.protocolList }
  var chosen: UnsafeMutablePointer<UInt8>?
  guard
    SSL_select_next_proto(&chosen, outCount, own.baseAddress, UInt32(own.count), offered, count)
      == OPENSSL_NPN_NEGOTIATED
  else { return SSL_TLSEXT_ERR_NOACK }
  out?.pointee = UnsafePointer(chosen)
  return SSL_TLSEXT_ERR_OK
}

// Creates the OpenSSL context.
extension TLSContext {
  fileprivate static func make(
    _ role: Role, _ settings: TLSSettings, _ pair: KeyPair?, _ trusted: TrustedCertificates
  ) throws(TLSError) -> OpaquePointer {
    guard let context = SSL_CTX_new(role == .server ? TLS_server_method() : TLS_client_method()) else {
      broken("OpenSSL gave no context")
    }
    do throws(TLSError) {
      setProtocolRules(context, settings)
      allowAnyCertificate(context)
      try setCiphers(context, settings.cipherSuites)
      try pair?.install(in: context)
      // Loading the system's certificates takes longer than a whole call of `etcdctl`.
      if verifies(role, settings) { trusted.install(in: context) }
      let demand: Int32 = settings.isClientCertificateOptional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT
      let mode = verifies(role, settings) ? SSL_VERIFY_PEER | demand : SSL_VERIFY_NONE
      SSL_CTX_set_verify(context, mode, nil)
      SSL_CTX_set_cert_verify_callback(context, TLSSession.verifyCallback, nil)
      return context
    } catch {
      SSL_CTX_free(context)
      throw error
    }
  }

  /// True if the peer's certificate is verified.
  static func verifies(_ role: Role, _ settings: TLSSettings) -> Bool {
    switch role {
    case .server: !settings.trustedCAFile.isEmpty || settings.material != nil || settings.clientCertAuth
    case .client: !settings.insecureSkipVerify && !settings.isSelfSigned
    }
  }

  private static func setProtocolRules(_ context: OpaquePointer, _ settings: TLSSettings) {
    let oldest = settings.minVersion == .tls13 ? TLS1_3_VERSION : TLS1_2_VERSION
    SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(oldest), nil)
    if settings.maxVersion == .tls12 {
      SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
    }
    // No resumption: a ticket would outlive the revocation of its certificate, or the removal of its CA.
    let noTicket: UInt64 = 1 << 14
    let noRenegotiation: UInt64 = 1 << 30
    let noCompression: UInt64 = 1 << 17
    let serverPreference: UInt64 = 1 << 22
    SSL_CTX_set_options(context, noTicket | noRenegotiation | noCompression | serverPreference)
    SSL_CTX_set_num_tickets(context, 0)
    SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, Int(SSL_SESS_CACHE_OFF), nil)
    let releaseBuffers = 0x10
    // Send only the certificates of the file, none that OpenSSL could add from the trusted ones.
    let noAddedCertificates = 0x8
    SSL_CTX_ctrl(
      context, SSL_CTRL_MODE, releaseBuffers | noAddedCertificates, nil)
  }

  /// Lets us use any certificate of our own. OpenSSL's security level would refuse keys of 1024 bits and SHA-1 signatures, which
  /// Go accepts. Our peers decide if they accept them. The level still applies to everything else.
  private static func allowAnyCertificate(_ context: OpaquePointer) {
    SSL_CTX_set_security_callback(context) { ssl, context, operation, bits, id, other, data in
      let kind: Int32 = operation >> 16
      let certificate: Int32 = 6
      if kind == certificate { return 1 }
      return usualSecurity?(ssl, context, operation, bits, id, other, data) ?? 0
    }
  }

  private static func setCiphers(_ context: OpaquePointer, _ suites: [String]) throws(TLSError) {
    if let unknown = suites.first(where: { cipherSuiteNames[$0] == nil }) {
      throw TLSError("unexpected TLS cipher suite \"\(unknown)\"")
    }
    let names: [String] = suites.compactMap { cipherSuiteNames[$0] }.filter { !$0.isEmpty }
    // Go's order. Its first suite needs less time than OpenSSL's, above all for handshakes.
    SSL_CTX_set_ciphersuites(
      context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256")
    guard !names.isEmpty else { return }
    // OpenSSL's default level excludes RC4 and 3DES. Lower it only if they are named.
    let isWeak = names.contains { $0.contains("RC4") || $0.contains("DES") }
    let list = names.joined(separator: ":") + (isWeak ? ":@SECLEVEL=0" : "")
    guard SSL_CTX_set_cipher_list(context, list) == 1 else {
      throw .queued("no cipher suite of \(suites.joined(separator: ",")) is available")
    }
  }
}

/// OpenSSL's own security callback.
private let usualSecurity = {
  let context = SSL_CTX_new(TLS_method())
  defer { SSL_CTX_free(context) }
  return SSL_CTX_get_security_callback(context)
}()
