import EtcdBase

/// The certificates that one side of a connection shows.
package struct ShownCertificates {
  let leaf: ParsedCertificate
  /// Possible intermediate CAs.
  let sent: [ParsedCertificate]
}

/// The verified certificate of the other side of a connection. The connection's owner keeps it, and has it reviewed about once a second,
/// also while an I/O thread has the session.
///
/// Only a valid file ends a connection: a revocation list with the certificate, or a CA file without its CA. Expiry does not.
package final class VerifiedPeer {
  package enum Verdict: Equatable {
    case keep
    /// Accept no further request. A CA rotation then fails none of those that have begun.
    case drain(TLSError)
    case close
  }

  /// A CA of `TLSSettings.otherPort` has issued the certificate too.
  package private(set) var isShared: Bool
  private let context: TLSContext
  private let shown: ShownCertificates
  /// From the certificate to a trusted one.
  private var chain: [ParsedCertificate]
  /// Of the `Trust` at the last review.
  private var version: UInt64
  /// Why the files no longer accept the certificate, and when the connection must drain if that stays so.
  private var fault: (error: TLSError, due: Instant)?
  private var isDraining: Bool = false

  init(_ shown: ShownCertificates, chain: [ParsedCertificate], _ trust: Trust, _ context: TLSContext) {
    self.shown = shown
    self.chain = chain
    self.context = context
    version = trust.version
    isShared = trust.isShared(chain, shown)
  }

  package var names: PeerCertificate { shown.leaf.names }

  /// Whether the extended key usages along the chain allow its holder this role.
  package func allows(_ role: TLSContext.Role) -> Bool {
    chain.allSatisfy { $0.allows(role == .server ? .server : .client) }
  }

  /// The error if a revocation list that applies has the certificate.
  package func revocation(at now: Instant) -> TLSError? {
    context.trust(at: now).revocation(of: shown, isShared: isShared)
  }

  /// It compares one number unless a file has changed, and checks signatures only if the certificate's CA has left its file.
  package func review(at now: Instant) -> Verdict {
    if isDraining { return .close }
    let trust: Trust = context.trust(at: now)
    if exchange(&version, with: trust.version) != trust.version { judge(by: trust, at: now) }
    guard let fault, now >= fault.due else { return .keep }
    isDraining = true
    return .drain(fault.error)
  }

  private func judge(by trust: Trust, at now: Instant) {
    isShared = isShared || trust.isShared(chain, shown)
    if let error = trust.revocation(of: shown, isShared: isShared) {
      fault = (error, now)
    } else if trust.isCAFileUsable, !findChain(to: trust.authorities) {
      let error = TLSError(
        "x509: certificate signed by unknown authority", cause: .unknownAuthority,
        explanation: "\(context.settings.trustedCAFile) no longer has the CA of \(shown.leaf.title)")
      // If both sides drop the CA at once, the server closes first. It sends the Raft streams, and so loses none of their messages.
      let delay: TimeSpan = Limits.Auth.droppedCATime * (context.role == .server ? 1 : 2)
      fault = fault ?? (error, now + delay)
    } else {
      fault = nil
    }
  }

  private func findChain(to authorities: TrustedCertificates) -> Bool {
    guard case .file = authorities, let anchor = chain.last, !authorities.contains(anchor) else { return true }
    // A CA may have been renewed with the same key, or replaced by the root above it.
    guard let found = authorities.chain(from: shown.leaf, through: chain + shown.sent) else { return false }
    chain = found
    return true
  }
}

extension TLSContext {
  /// Our own certificates, as the next session shows them.
  package var shown: ShownCertificates? {
    ownChain.first.map { ShownCertificates(leaf: $0, sent: Array(ownChain.dropFirst())) }
  }

  /// How this context would see certificates, whatever their dates and usages. Nil unless a CA of its file has issued them.
  package func inspect(_ shown: ShownCertificates, at now: Instant) -> VerifiedPeer? {
    let trust: Trust = self.trust(at: now)
    guard let chain = trust.authorities.chain(from: shown.leaf, through: shown.sent) else { return nil }
    return VerifiedPeer(shown, chain: chain, trust, self)
  }
}
