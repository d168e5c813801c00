import CEtcdOpenSSL
import EtcdBase

/// An error of TLS, with the file concerned.
package struct TLSError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The kind of error, for callers that explain it to a person.
  package enum Cause: Sendable {
    /// Any other cause.
    case other
    /// The other side's certificate is not signed by an authority that we trust.
    case unknownAuthority
    /// The other side's certificate is not valid any more, or not yet.
    case expired
    /// The server's certificate is not valid for the name that was dialled.
    case wrongHost
    /// The server wants a certificate, and this client has none.
    case certificateRequired
    /// The other side refused our certificate.
    case certificateRefused
    /// Only one side uses TLS: `https` was used on a port for `http`, or the other way round.
    case notTLS
  }

  /// The file concerned; empty when none is.
  package var file: String
  /// Go's error text, which operators and tools know.
  package var reason: String
  package var cause: Cause
  /// An explanation with the certificate and a remedy; empty if `reason` says enough.
  package var explanation: String
  /// The certificate that this side rejected names a CA of some join secret as its issuer, and this is the CA's kind.
  package var secretAuthority: SecretAuthorities.Kind?

  package init(_ reason: String, file: String = "", cause: Cause = .other, explanation: String = "") {
    self.file = file
    self.reason = reason
    self.cause = cause
    self.explanation = explanation
  }

  static let notAMember: TLSError = TLSError(
    "x509: certificate is not valid for \(ClusterSecrets.memberName)", cause: .wrongHost,
    explanation: "the server is not a member that makes its certificates from a join secret")

  package var description: String { file.isEmpty ? reason : "\(file): \(reason)" }

  /// The description with the explanation, for logs and errors at start.
  package var explained: String { explanation.isEmpty ? description : "\(description): \(explanation)" }

  /// True if `bytes` begin a TLS record: the peer uses TLS where plain text was expected.
  package static func isRecord(_ bytes: ByteSpan) -> Bool {
    let alert: UInt8 = 21
    let handshake: UInt8 = 22
    return bytes.count >= 2 && (bytes[0] == alert || bytes[0] == handshake) && bytes[1] == 3
  }

  /// The oldest error in OpenSSL's queue. Empties the queue.
  static func queued(_ fallback: String, file: String = "") -> TLSError {
    let code = ERR_get_error()
    ERR_clear_error()
    return TLSError(text(code) ?? fallback, file: file)
  }

  /// The oldest error of a connection, with its cause for this side. Empties the queue.
  static func queued(_ fallback: String, _ role: TLSContext.Role, showsCertificate: Bool) -> TLSError {
    let reason = Int32(truncatingIfNeeded: ERR_peek_error() & 0x7FFFFF)
    var error: TLSError = queued(fallback)
    if notTLS.contains(reason) {
      error.cause = .notTLS
      error.explanation =
        role == .server
        ? "the client speaks without TLS: it must use https" : "the server speaks without TLS there: use http"
    } else if refusals.contains(reason), showsCertificate || role == .server {
      error.cause = .certificateRefused
      error.explanation =
        "the other side does not accept the certificate that this side showed; its log says why"
    } else if refusals.contains(reason) {
      error.cause = .certificateRequired
      error.explanation = "the server wants a client certificate, and none was given"
    }
    return error
  }

  /// OpenSSL errors that mean that the peer sent plain text.
  private static let notTLS = [
    SSL_R_HTTP_REQUEST, SSL_R_WRONG_VERSION_NUMBER, SSL_R_HTTPS_PROXY_REQUEST, SSL_R_PACKET_LENGTH_TOO_LONG,
  ]

  /// Alerts that the peer sends when it refuses our certificate, or when we have none. Go's servers send `bad certificate` for
  /// both. OpenSSL's servers send `handshake failure` for a missing one under TLS 1.2.
  private static let refusals = [
    SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE, SSL_R_SSLV3_ALERT_BAD_CERTIFICATE,
    SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED,
    SSL_R_TLSV1_ALERT_UNKNOWN_CA, SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN,
    SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED, SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE,
  ]

  /// Go's error text if operators know one, else OpenSSL's.
  private static func text(_ code: UInt) -> String? {
    guard code != 0 else { return nil }
    switch Int32(truncatingIfNeeded: code & 0x7FFFFF) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return "tls: client didn't provide a certificate"
    case let reason where notTLS.contains(reason): return "tls: first record does not look like a TLS handshake"
    case SSL_R_UNSUPPORTED_PROTOCOL: return "tls: client offered only unsupported versions"
    case SSL_R_NO_SHARED_CIPHER: return "tls: no cipher suite supported by both client and server"
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA: return "remote error: tls: unknown certificate authority"
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE: return "remote error: tls: bad certificate"
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: return "remote error: tls: expired certificate"
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN: return "remote error: tls: unknown certificate"
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED: return "remote error: tls: revoked certificate"
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: return "remote error: tls: unsupported certificate"
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE: return "remote error: tls: handshake failure"
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION: return "remote error: tls: protocol version not supported"
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return "remote error: tls: certificate required"
    default: return ERR_reason_error_string(code).map { "tls: " + String(cString: $0) }
    }
  }
}
