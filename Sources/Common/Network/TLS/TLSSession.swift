import CEtcdOpenSSL
import EtcdBase
import EtcdPlatform
import Glibc

/// One TLS connection, without its socket.
///
/// `receive` accepts ciphertext and passes on plaintext. `send` accepts plaintext and writes ciphertext to `output`. The caller
/// must send `output` whenever it is not empty, also after an error: it may hold the alert that gives the peer the reason.
package final class TLSSession {
  package let context: TLSContext
  /// Ciphertext for the socket.
  package let output: OutputBuffer
  /// The handshake is complete. Plaintext may be sent and received.
  package private(set) var isEstablished = false
  /// The peer has closed its direction.
  package private(set) var isPeerClosed = false
  /// The peer's certificate, verified or not; nil without one.
  package private(set) var peer: PeerCertificate?
  /// Nil unless the peer has proved a certificate from the client CA of a join secret.
  package var issuedCertificate: IssuedCertificate? {
    guard isEstablished, isPeerVerified, TLSContext.verifies(context.role, context.settings),
      let certificate = SSL_get0_peer_certificate(ssl)
    else { return nil }
    return IssuedCertificate(certificate)
  }
  /// The validity of the peer's certificate; nil without one.
  package var peerValidity: CertificateValidity? {
    SSL_get1_peer_certificate(ssl).flatMap { try? ParsedCertificate(adopting: $0) }
      .map { CertificateValidity($0, file: "") }
  }
  /// Clients: what the server has shown, verified or not.
  package var shown: ShownCertificates? {
    let all: [ParsedCertificate] = elements(ofStack: SSL_get_peer_cert_chain(ssl)).compactMap {
      try? ParsedCertificate(sharing: OpaquePointer($0))
    }
    return all.first.map { ShownCertificates(leaf: $0, sent: Array(all.dropFirst())) }
  }
  /// The peer's certificate is valid for `TLSSettings.sharedName`.
  package var hasSharedName: Bool {
    !context.settings.sharedName.isEmpty && peer?.isGood(for: context.settings.sharedName) == true
  }
  /// Servers: why the certificate does not cover the client's address, if the client was let in nevertheless. It is kept here because
  /// the session accompanies a connection from one server to the next.
  package var addressMismatch: TLSError?
  /// The protocol that ALPN selected; empty without one.
  package private(set) var alpn = ""
  /// Servers: the host name that the client sent (SNI).
  package private(set) var serverName = ""

  private let ssl: OpaquePointer
  private let pipe: CiphertextPipe = CiphertextPipe()
  private var failure: TLSError?
  /// The reason for refusing the peer's certificate, set in OpenSSL's callback.
  private var refusal: TLSError?
  /// Clients: the server's certificate must be valid for this name or address; empty for any.
  private let host: String
  /// As of the start of the session.
  private let trust: Trust
  /// Nil unless the peer's certificate was verified against a CA file or revocation lists, which can change.
  package private(set) var verifiedPeer: VerifiedPeer?
  /// The peer's certificate was verified. The handshake may still have failed later: a TLS 1.2 server that requires a client
  /// certificate closes the connection if there is none.
  package private(set) var isPeerVerified = false

  init(_ context: TLSContext, _ ssl: OpaquePointer, host: String, trust: Trust) {
    self.context = context
    self.ssl = ssl
    self.host = PeerCertificate.withoutBrackets(host)
    self.trust = trust
    output = pipe.output
    let bio = pipe.makeBIO()
    SSL_set_bio(ssl, bio, bio)  // owns it from here
    SSL_set_ex_data(ssl, 0, Unmanaged.passUnretained(self).toOpaque())
    if context.role == .server {
      SSL_set_accept_state(ssl)
    } else {
      SSL_set_connect_state(ssl)
      nameServer()
    }
  }

  deinit { SSL_free(ssl) }

  /// Clients: sends the host name to the server (SNI). As Go: no addresses, and no final dot.
  private func nameServer() {
    let name = host.hasSuffix(".") ? String(host.dropLast()) : host
    guard !name.isEmpty, PeerCertificate.address(name) == nil else { return }
    var text = name.utf8CString.map { $0 }
    SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, Int(TLSEXT_NAMETYPE_host_name), &text)
  }

  /// Clients: writes the first handshake messages to `output`. Does nothing on servers.
  package func start() throws(TLSError) { try receive(ByteSpan()) { _ in } }

  /// Processes ciphertext. Calls `plain` with each piece of plaintext, which is valid during the call only.
  package func receive(
    _ bytes: ByteSpan, _ plain: (ByteSpan) -> Void
  ) throws(TLSError) {
    if let failure { throw failure }
    if isPeerClosed { return }
    pipe.offer(bytes.pointer)
    defer { pipe.keepUnread() }
    if !isEstablished, try !handshake() { return }
    var memory = ByteWriter()
    try read(into: memory.appendUninitialized(Self.recordBytes)) { plain($0.span) }
    // The buffer must live until here.
    _ = consume memory
  }

  /// The most plaintext in one record, and what AEAD ciphers add to it at most.
  private static var recordBytes: Int { 16 * 1024 }
  private static var recordOverhead: Int { 32 }

  /// Continues the handshake without reading plaintext. This is the expensive part: another thread may do it, as long as only one
  /// thread uses the session at a time.
  package func shakeHands(_ bytes: ByteSpan) throws(TLSError) {
    if let failure { throw failure }
    guard !isEstablished else { return }
    pipe.offer(bytes.pointer)
    defer { pipe.keepUnread() }
    _ = try handshake()
  }

  /// Encrypts at most `limit` bytes from the start of `plain`, and removes them. Does nothing before the handshake is complete.
  package func send(_ plain: OutputBuffer, limit: Int = .max) throws(TLSError) {
    if let failure { throw failure }
    guard isEstablished else { return }
    var rest = min(plain.count, limit)
    output.writer.reserve(rest + (rest / Self.recordBytes + 1) * Self.recordOverhead)
    if ERR_peek_error() != 0 { ERR_clear_error() }
    while rest > 0 {
      let count = plain.withUnsent { Int(SSL_write(ssl, $0.pointer.baseAddress, Int32(clamping: rest))) }
      guard count > 0 else { throw fail(.queued("tls: write failed")) }
      plain.consume(count)
      rest -= count
    }
  }

  /// Tells the peer that we will send no more.
  package func close() {
    guard isEstablished, failure == nil else { return }
    SSL_shutdown(ssl)
    ERR_clear_error()
  }

  // MARK: Steps

  /// True if the handshake is complete.
  private func handshake() throws(TLSError) -> Bool {
    ERR_clear_error()
    let result = SSL_do_handshake(ssl)
    noteServerName()
    if result == 1 {
      established()
      return true
    }
    switch SSL_get_error(ssl, result) {
    case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: return false
    default: throw fail(refusal ?? queued("tls: handshake failed"))
    }
  }

  private func established() {
    isEstablished = true
    if let certificate = SSL_get1_peer_certificate(ssl) {
      peer = PeerCertificate(certificate)
      X509_free(certificate)
    }
    var name: UnsafePointer<UInt8>?
    var count: UInt32 = 0
    SSL_get0_alpn_selected(ssl, &name, &count)
    if let name { alpn = String(utf8: UnsafeBufferPointer(start: name, count: Int(count))) }
  }

  private func noteServerName() {
    guard context.role == .server, serverName.isEmpty else { return }
    if let name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name) { serverName = String(cString: name) }
  }

  private func read(
    into memory: UnsafeMutableRawBufferPointer, _ plain: (UnsafeRawBufferPointer) -> Void
  ) throws(TLSError) {
    // `memory` holds any record, so OpenSSL keeps no plaintext back.
    while !isPeerClosed, pipe.hasInput {
      // A stale entry in OpenSSL's per-thread error queue would fail this connection. Checking the queue is cheaper than clearing it.
      if ERR_peek_error() != 0 { ERR_clear_error() }
      let count = SSL_read(ssl, memory.baseAddress, Int32(memory.count))
      if count > 0 {
        plain(UnsafeRawBufferPointer(rebasing: memory[..<Int(count)]))
        continue
      }
      switch SSL_get_error(ssl, count) {
      case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: return
      case SSL_ERROR_ZERO_RETURN: isPeerClosed = true
      default: throw fail(queued("tls: read failed"))
      }
    }
  }

  private func queued(_ fallback: String) -> TLSError {
    var error: TLSError = .queued(fallback, context.role, showsCertificate: !context.settings.isEmpty)
    if error.cause == .certificateRefused, context.role == .server, context.settings.material != nil {
      error.explanation =
        serverName == ClusterSecrets.memberName
        ? "the caller has another join secret"
        : "the caller does not trust the CA of this join secret, or has dialed a name that the certificate does not have"
    }
    return error
  }

  private func fail(_ error: TLSError) -> TLSError {
    failure = error
    return error
  }
}

// Verification of the peer's certificate, in place of OpenSSL's own.
extension TLSSession {
  static let verifyCallback: @convention(c) (OpaquePointer?, UnsafeMutableRawPointer?) -> Int32 = { store, _ in
    guard let store, let ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
      let target = SSL_get_ex_data(OpaquePointer(ssl), 0)
    else { return 0 }
    return Unmanaged<TLSSession>.fromOpaque(target)._withUnsafeGuaranteedRef { session in
      let isAccepted = session.accepts(store)
      // As in Go, the peer gets the alert `bad certificate`, whatever the reason.
      X509_STORE_CTX_set_error(store, isAccepted ? X509_V_OK : X509_V_ERR_CERT_REJECTED)
      return isAccepted ? 1 : 0
    }
  }

  fileprivate func accepts(_ store: OpaquePointer) -> Bool {
    do throws(TLSError) {
      if TLSContext.verifies(context.role, context.settings) { try verify(store) }
      isPeerVerified = true
      return true
    } catch {
      if context.role == .server, context.settings.clientCertificate == .advisory { return true }
      refusal = error
      refusal?.secretAuthority = X509_STORE_CTX_get0_cert(store).flatMap(SecretAuthorities.Kind.init(issuerOf:))
      return false
    }
  }

  private func verify(_ store: OpaquePointer) throws(TLSError) {
    guard let shown = X509_STORE_CTX_get0_cert(store) else { throw .malformed }
    let leaf = try ParsedCertificate(sharing: shown)
    let sent: [ParsedCertificate] = try elements(ofStack: X509_STORE_CTX_get0_untrusted(store)).map {
      certificate throws(TLSError) in try ParsedCertificate(sharing: OpaquePointer(certificate))
    }
    let chain: [ParsedCertificate] = try checkChain(leaf, sent, store)
    try checkAllowed(leaf.names)
    guard !context.settings.trustedCAFile.isEmpty || !context.settings.crlFile.isEmpty else { return }
    // As in etcd 3.4, every peer is refused while the revocation lists cannot be read.
    if let failure = trust.revocations.failure { throw failure }
    let certificates = ShownCertificates(leaf: leaf, sent: sent.filter { !$0.isSame(as: leaf) })
    let verified = VerifiedPeer(certificates, chain: chain, trust, context)
    if let error = trust.revocation(of: certificates, isShared: verified.isShared) { throw error }
    verifiedPeer = verified
  }

  private func checkChain(
    _ leaf: ParsedCertificate, _ sent: [ParsedCertificate], _ store: OpaquePointer
  ) throws(TLSError) -> [ParsedCertificate] {
    let isServer = context.role == .server
    var verifier = ChainVerifier(for: isServer ? .client : .server, sent: sent, now: System.wallSeconds) {
      [trusted = trust.authorities] in trusted.find($0, isIssuer: $1, store)
    }
    do throws(TLSError) {
      // Go checks the host first. A client without the secret's CA would then be told to use another name, which does not help.
      let isOfSecret: Bool =
        !isServer && X509_STORE_CTX_get0_cert(store).flatMap(SecretAuthorities.Kind.init(issuerOf:)) != nil
      let chain: [ParsedCertificate] = try verifier.verify(leaf) { names throws(TLSError) in
        if !isServer, !isOfSecret { try checkHost(names) }
      }
      if isOfSecret { try checkHost(leaf.names) }
      return chain
    } catch {
      guard isServer else { throw error }
      var worded = error
      worded.reason = "tls: failed to verify client certificate: " + error.reason
      throw worded
    }
  }

  private func checkHost(_ names: PeerCertificate) throws(TLSError) {
    if host.isEmpty || names.isGood(for: host) { return }
    // A proxy's certificate may have any other name.
    if host == ClusterSecrets.memberName { throw .notAMember }
    let other = context.settings.alternativeName
    if !other.isEmpty, PeerCertificate.address(host) == nil, names.isGood(for: other) { return }
    if !context.settings.sharedName.isEmpty, names.isGood(for: context.settings.sharedName) { return }
    throw names.mismatch(with: host)
  }

  private func checkAllowed(_ names: PeerCertificate) throws(TLSError) {
    let commonNames: [String] = context.settings.allowedCNs
    let hosts: [String] = context.settings.allowedHostnames
    let wanted: String
    if !commonNames.isEmpty {
      // In etcd 3.4 the flag is one name, which may have commas.
      if commonNames.contains(names.commonName) || commonNames.joined(separator: ",") == names.commonName {
        return
      }
      wanted = "have the common name \(commonNames.map { goQuoted($0) }.joined(separator: " or "))"
    } else {
      if hosts.isEmpty || hosts.contains(where: names.isGood) { return }
      wanted = "be good for the host \(hosts.map { goQuoted($0) }.joined(separator: " or "))"
    }
    throw TLSError(
      "client certificate authentication failed",
      explanation: "the certificate with the common name \(goQuoted(names.commonName)) should \(wanted)")
  }
}
