import CEtcdOpenSSL
import EtcdBase

/// Verifies the certificate chain of a peer with the same result as Go's crypto/x509 (Verify of Go 1.19, with which etcd 3.4 is
/// built).
///
/// OpenSSL checks the signatures. Its `X509_verify_cert` cannot do the rest, whatever its flags and callbacks:
/// - It follows one path and does not try another. So it refuses a good chain if the peer first sends an older certificate
///   of the same authority, as happens while authorities are replaced.
/// - It applies name constraints to the common name too, and does not let a URI constraint cover subdomains.
/// - It accepts what Go refuses: SHA-224, and critical constraints on policies and directory names.
/// - It requires key usages that Go ignores, and lets an authority for servers sign certificates of clients.
struct ChainVerifier {
  /// The role of the peer; nil for any.
  let purpose: ParsedCertificate.Purpose?
  /// Finds trusted certificates: the possible issuers of `subject` if `isIssuer`, else those with the same subject.
  let trusted: (_ subject: ParsedCertificate, _ isIssuer: Bool) -> [ParsedCertificate]
  /// The further certificates that the peer sent.
  let sent: [ParsedCertificate]
  /// Seconds since 1970; nil if dates do not matter.
  let now: Int64?

  private var signatureChecks = 0
  private var lastFault: TLSError?
  private var isMisused = false
  /// Describes the first possible issuer whose signature check failed.
  private var hint: String?

  init(
    for purpose: ParsedCertificate.Purpose?, sent: [ParsedCertificate], now: Int64?,
    trusted: @escaping (_ subject: ParsedCertificate, _ isIssuer: Bool) -> [ParsedCertificate]
  ) {
    self.purpose = purpose
    self.sent = sent
    self.now = now
    self.trusted = trusted
  }

  /// Returns a chain from `leaf` to a trusted certificate, or throws. Any certificate may be trusted: the leaf itself, an
  /// intermediate or a root. `checkNames` runs after the check of the dates, as in Go, so an expired certificate for another host
  /// is reported as expired.
  mutating func verify(
    _ leaf: ParsedCertificate, checkNames: (PeerCertificate) throws(TLSError) -> Void
  ) throws(TLSError) -> [ParsedCertificate] {
    try checkItself(leaf)
    try checkNames(leaf.names)
    let isTrusted = trusted(leaf, false).contains { $0.isSame(as: leaf) }
    if isTrusted, isGoodForPurpose([leaf]) { return [leaf] }
    if !isTrusted, let chain = findAnchor(above: [leaf]) { return chain }
    if isMisused {
      throw TLSError(
        "x509: certificate specifies an incompatible key usage",
        explanation: "the certificate \(leaf.title) or an authority above it is not made for "
          + (purpose == .client
            ? "clients: it needs the extended key usage clientAuth" : "servers: it needs serverAuth"))
    }
    if let lastFault { throw lastFault }
    throw TLSError(
      "x509: certificate signed by unknown authority" + (hint ?? ""), cause: .unknownAuthority,
      explanation:
        "the certificate \(leaf.title) was issued by \(leaf.issuerTitle), which this side does not trust")
  }

  /// Searches for a chain to a trusted certificate. Tries trusted issuers first, then the certificates that the peer sent.
  private mutating func findAnchor(above chain: [ParsedCertificate]) -> [ParsedCertificate]? {
    guard let child = chain.last else { return nil }
    for candidate in trusted(child, true) where isValidIssuer(candidate, above: chain, isAnchor: true) {
      if isGoodForPurpose(chain + [candidate]) { return chain + [candidate] }
    }
    for candidate in sent where isValidIssuer(candidate, above: chain, isAnchor: false) {
      if let found = findAnchor(above: chain + [candidate]) { return found }
    }
    return nil
  }

  private mutating func isValidIssuer(
    _ candidate: ParsedCertificate, above chain: [ParsedCertificate], isAnchor: Bool
  ) -> Bool {
    guard let child = chain.last, candidate.subject == child.issuer,
      !chain.contains(where: candidate.isTwin(of:)),
      signatureChecks < Limits.Input.chainSignatureChecks
    else { return false }
    signatureChecks += 1
    if let fault = Self.signatureFault(of: child, by: candidate) {
      hint =
        hint
        ?? " (possibly because of \(goQuoted(fault)) while trying to verify candidate authority certificate "
        + "\(goQuoted(candidate.names.commonName)))"
      return false
    }
    do throws(TLSError) {
      try checkItself(candidate)
      try check(candidate, above: chain, isAnchor: isAnchor)
      return true
    } catch {
      lastFault = error
      return false
    }
  }

  /// The checks for every certificate of a chain.
  private func checkItself(_ certificate: ParsedCertificate) throws(TLSError) {
    if certificate.hasUnknownCriticalExtension {
      throw TLSError(
        "x509: unhandled critical extension",
        explanation: "the certificate \(certificate.title) demands an extension that is not known here")
    }
    guard let now else { return }
    let isLate = now > certificate.notAfter
    guard isLate || now < certificate.notBefore else { return }
    let bound = Self.text(isLate ? certificate.notAfter : certificate.notBefore)
    throw TLSError(
      "x509: certificate has expired or is not yet valid: current time \(Self.text(now)) is "
        + "\(isLate ? "after" : "before") \(bound)",
      cause: .expired,
      explanation: isLate
        ? "the certificate \(certificate.title) expired at that time and must be renewed"
        : "the certificate \(certificate.title) begins then; look at the clocks of both sides")
  }

  /// The checks for an authority at its position in the chain.
  private func check(_ authority: ParsedCertificate, above chain: [ParsedCertificate], isAnchor: Bool)
    throws(TLSError)
  {
    if let constraints = authority.nameConstraints, let leaf = chain.first {
      for names in [leaf.names, authority.names] {
        guard let name = constraints.refused(of: names) else { continue }
        throw TLSError(
          "x509: a root or intermediate certificate is not authorized to sign for this name: "
            + "\(name) is not permitted by any constraint",
          explanation: "the authority \(authority.title) is limited to other names")
      }
    }
    if !isAnchor, authority.constraints?.isAuthority != true {
      throw TLSError("x509: certificate is not authorized to sign other certificates")
    }
    if let most = authority.constraints?.pathLength, chain.count - 1 > most {
      throw TLSError("x509: too many intermediates for path length constraint")
    }
  }

  /// True if every certificate allows this purpose. One without extended key usages allows all.
  private mutating func isGoodForPurpose(_ chain: [ParsedCertificate]) -> Bool {
    guard let purpose else { return true }
    let isGood = chain.allSatisfy { $0.allows(purpose) }
    if !isGood { isMisused = true }
    return isGood
  }

  // MARK: Signatures

  /// Go's error text if `parent` has not signed `child`; nil if it has.
  private static func signatureFault(of child: ParsedCertificate, by parent: ParsedCertificate) -> String? {
    guard parent.isAuthority, parent.mayCertify else {
      return "x509: invalid signature: parent certificate cannot sign this kind of certificate"
    }
    var digest: Int32 = 0
    var algorithm: Int32 = 0
    guard X509_get_signature_info(child.pointer, &digest, &algorithm, nil, nil) == 1 else {
      ERR_clear_error()
      return unsupported
    }
    let isRSA = algorithm != NID_X9_62_id_ecPublicKey
    switch digest {
    case NID_sha256, NID_sha384, NID_sha512: break
    case NID_undef where algorithm == NID_ED25519: break
    case NID_sha1: return insecure + (isRSA ? "SHA1-RSA" : "ECDSA-SHA1")
    case NID_md5: return insecure + "MD5-RSA"
    default: return unsupported
    }
    let isGood = X509_verify(child.pointer, X509_get0_pubkey(parent.pointer)) == 1
    ERR_clear_error()
    if isGood { return nil }
    return isRSA ? "crypto/rsa: verification error" : "x509: ECDSA verification failure"
  }

  private static let insecure = "x509: cannot verify signature: insecure algorithm "
  private static let unsupported = "x509: cannot verify signature: algorithm unimplemented"

  /// As Go's RFC 3339: `2026-11-23T09:25:40Z`.
  private static func text(_ seconds: Int64) -> String {
    CivilTime(unixSeconds: Int(seconds)).text(decimals: 0)
  }
}
