import EtcdBase

extension Limits.Auth {
  /// Longest shared secret for signed tokens.
  static var tokenSecretBytes: Int { 64 * 1024 }
  /// Open connections are reviewed once a second each. Those of one context share a look at its files that is at most this old.
  static var trustRefreshTime: TimeSpan { .milliseconds(500) }
  /// A CA must be missing from its file for this long before its connections end. A file that is written in place is valid, but
  /// incomplete, between two certificates.
  static var droppedCATime: TimeSpan { .seconds(3) }
  /// CAs of the other port that are remembered after they have left its file. Each rotation adds one.
  static var formerCAs: Int { 1_024 }
}

extension Limits.Input {
  /// A larger certificate, key or revocation list is refused.
  static var certificateFileBytes: Int { 16 * 1024 * 1024 }
  /// Signatures checked to find a chain from a certificate to a trusted one. As Go: crypto/x509,
  /// maxChainSignatureChecks.
  static var chainSignatureChecks: Int { 100 }
}
