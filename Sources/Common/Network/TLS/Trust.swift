import EtcdBase

/// What a context's CA files and revocation files say at one time. Any thread may use a copy.
struct Trust {
  /// Rises with every change of the rest.
  private(set) var version: UInt64 = 0
  var authorities: TrustedCertificates { didSet { version += 1 } }
  /// False while the CA file is unusable. `authorities` may then be from a moment at which it was half written.
  var isCAFileUsable: Bool = true { didSet { if isCAFileUsable != oldValue { version += 1 } } }
  private(set) var revocations: RevocationFile

  private let otherCAFile: String
  private var otherCAStamp: FileStamp?
  /// By subject: the CAs of the other port, also former ones. A rotation changes the two files one after the other, and the old client
  /// certificates must not become those of peers in between.
  private var otherAuthorities: [Bytes: [ParsedCertificate]] = [:]
  private var otherRevocations: RevocationFile

  init(_ authorities: TrustedCertificates, _ settings: TLSSettings) {
    self.authorities = authorities
    revocations = RevocationFile(settings.crlFile)
    otherCAFile = settings.otherPort?.trustedCAFile ?? ""
    otherRevocations = RevocationFile(settings.otherPort?.crlFile ?? "")
  }

  // MARK: Files

  /// Reads the revocation files and the other port's CA file, if they have changed. Returns a new failure of the own revocation file.
  /// The context of the other port reports on that port's files.
  mutating func reload() -> TLSError? {
    reloadOtherAuthorities()
    if otherRevocations.reload() { version += 1 }
    guard revocations.reload() else { return nil }
    version += 1
    return revocations.failure
  }

  private mutating func reloadOtherAuthorities() {
    guard !otherCAFile.isEmpty else { return }
    let stamp = FileStamp(otherCAFile)
    guard stamp != otherCAStamp, case .file(let found)? = try? TrustedCertificates(file: otherCAFile) else {
      return
    }
    otherCAStamp = stamp
    version += 1
    if otherAuthorities.values.joined().count > Limits.Auth.formerCAs { otherAuthorities = [:] }
    for authority in found.values.joined() where !TrustedCertificates.file(otherAuthorities).contains(authority)
    {
      otherAuthorities[authority.subject, default: []].append(authority)
    }
  }

  // MARK: Questions

  /// Whether the other port's CAs have issued the certificate too, directly or through intermediate CAs.
  ///
  /// - Parameter chain: from the certificate to one of `authorities`.
  func isShared(_ chain: [ParsedCertificate], _ shown: ShownCertificates) -> Bool {
    guard !otherAuthorities.isEmpty else { return false }
    let others = TrustedCertificates.file(otherAuthorities)
    if chain.contains(where: others.contains) { return true }
    // What the peer has sent comes last. It could leave out an intermediate CA, or use up the search with false ones.
    return others.chain(from: shown.leaf, through: chain + authorities.all + shown.sent) != nil
  }

  /// The error if the last readable version of a revocation file lists one of the certificates.
  func revocation(of shown: ShownCertificates, isShared: Bool) -> TLSError? {
    // Two CAs under one root often use the same serial numbers, so a client's number must not revoke a peer.
    revocations.revocation(of: shown, byIssuerOnly: false)
      ?? (isShared ? otherRevocations.revocation(of: shown, byIssuerOnly: true) : nil)
  }
}

/// A file with revocation lists, which is read again when it changes.
struct RevocationFile {
  private let path: String
  private var stamp: FileStamp?
  /// From the last version that could be read.
  private var list: RevocationList?
  /// Why the present version cannot be read.
  private(set) var failure: TLSError?

  /// - Parameter path: empty for no file.
  init(_ path: String) { self.path = path }

  /// Returns true if anything has changed. An unreadable file is tried again, because the cause may be a lack of file descriptors.
  mutating func reload() -> Bool {
    guard !path.isEmpty else { return false }
    let fresh = FileStamp(path)
    let isNew: Bool = exchange(&stamp, with: fresh) != fresh
    guard isNew || failure != nil else { return false }
    do throws(TLSError) {
      list = try RevocationList(file: path)
      failure = nil
    } catch { failure = error }
    return isNew || failure == nil
  }

  func revocation(of shown: ShownCertificates, byIssuerOnly: Bool) -> TLSError? {
    let all: [ParsedCertificate] = [shown.leaf] + shown.sent
    guard let list, let revoked = all.first(where: { list.revokes($0.pointer, byIssuerOnly: byIssuerOnly) })
    else {
      return nil
    }
    return TLSError("transport: certificate serial \(hex(revoked.names.serial)) revoked")
  }
}
