import EtcdBase

extension Limits.Auth {
  /// Longest shared secret for signed tokens.
  static var tokenSecretBytes: Int { 64 * 1024 }
}

extension Limits.Input {
  /// A larger certificate, key or revocation list is refused.
  static var certificateFileBytes: Int { 16 * 1024 * 1024 }
  /// Signatures checked to find a chain from a certificate to a trusted one. As Go: crypto/x509,
  /// maxChainSignatureChecks.
  static var chainSignatureChecks: Int { 100 }
}
