import EtcdBase
import EtcdSettings
import EtcdTLS
import EtcdTransport

/// A proxy's certificates and authorities for endpoints, and for the peer ports that know the members.
///
/// Files that the settings name are read at the start, so that mistakes show. The system's authorities are read when the first `https` URL
/// needs them: that takes time and memory, and most proxies never need it.
package final class UpstreamTLS {
  /// `--forward-identity`.
  package let forwardsIdentity: Bool
  /// The certificate for endpoints is meant to have a common name, which members list in `--identity-proxies`.
  let needsListing: Bool
  package let certificate: ProxyCertificate
  private var endpointSettings: TLSSettings
  private let peerSettings: TLSSettings
  private let log: Log
  private var made: [Side: TLSContext] = [:]
  /// Counts the changes of an issued certificate's files.
  private(set) var issuedVersion: Int = 0
  private var issuedFiles: TLSFileWatch?

  /// HTTP/1.1 and HTTP/2 offer different protocols in the handshake with an endpoint.
  package enum Side: Hashable { case back1, back2, peers, metrics }

  package init(_ settings: UpstreamSettings, _ features: ProxyFeatures, _ log: Log) throws {
    (forwardsIdentity, needsListing) = (features.forwardsIdentity, features.needsListing)
    certificate = features.certificate
    (endpointSettings, peerSettings, self.log) = (settings.endpointTLS, settings.peerTLS, log)
    if certificate == .issued { issuedFiles = TLSFileWatch(endpointSettings) }
    if Self.namesFiles(endpointSettings), settings.certificateCheck == .calls || forwardsIdentity {
      _ = try context(.back1)
      _ = try context(.back2)
    }
    if Self.namesFiles(endpointSettings), settings.certificateCheck == .metrics { _ = try context(.metrics) }
    if Self.namesFiles(peerSettings) { _ = try context(.peers) }
    if forwardsIdentity, !hasCommonName, certificate != .standby {
      throw ProxyFailure(
        "to forward identities, the proxy needs a client certificate with a common name that the members list in --identity-proxies"
      )
    }
    if hasCommonName, !needsListing, !settings.passesTLSThrough {
      log(
        .warning,
        "proxy: the certificate \(endpointSettings.certFile) has a Common Name, which members would take for the user of every client. "
          + "Requests without credentials are therefore sent as anonymous ones. Use a certificate without a Common Name to avoid that."
      )
    }
  }

  func tick() { if issuedFiles?.takeChange() == true { issuedVersion += 1 } }

  /// Only the names that an endpoint's certificate may have can change, with the kind of SRV records.
  func reconfigure(_ settings: TLSSettings) {
    guard
      (settings.serverName, settings.alternativeName) != (
        endpointSettings.serverName, endpointSettings.alternativeName
      )
    else { return }
    endpointSettings = settings
    for side in [Side.back1, .back2, .metrics] {
      guard let former = made.removeValue(forKey: side) else { continue }
      if (try? context(side)) == nil { made[side] = former }
    }
  }

  /// The certificate shown to endpoints has, or had, a common name that members may take for a user.
  package var hasCommonName: Bool {
    made[.back1]?.hasShownName == true || made[.back2]?.hasShownName == true
  }

  /// Throws if the side's files cannot be used.
  package func context(_ side: Side) throws(TLSError) -> TLSContext {
    if let context = made[side] { return context }
    var settings = side == .peers ? peerSettings : endpointSettings
    switch side {
    case .back1: settings.protocols = ["http/1.1"]
    // No client's request travels on such a connection, so its certificate may have a common name.
    case .metrics: (settings.protocols, settings.requiresEmptyCN) = (["http/1.1"], false)
    case .back2: settings.protocols = ["h2"]
    // None, as between members: Go's peer port accepts no other protocol than h2 if one is offered.
    case .peers: settings.protocols = []
    }
    let context = try TLSContext(.client, settings)
    context.onReloadFailure = { [log] error in
      guard settings.requiresEmptyCN else {
        return log(.warning, "the changed key pair \(settings.certFile) cannot be used: \(error)")
      }
      log(
        .warning, "the changed key pair cannot be used, the former stays in use", LogField("error", "\(error)"))
    }
    context.logTrustChanges(to: log)
    made[side] = context
    return context
  }

  /// The error with its cause, as far as the proxy knows it.
  func explained(_ error: TLSError, _ side: Side) -> String {
    if error.secretAuthority != nil, let advice = advice(afterRejecting: error) { return "\(error): \(advice)" }
    guard error.cause == .certificateRefused, made[side]?.lacksUsage(for: .client) == true else {
      return error.explained
    }
    return
      "\(error): the proxy's certificate is not made for clients: it needs the extended key usage clientAuth"
  }

  /// For a server whose certificate is from a join secret. Nil if the usual explanation fits.
  private func advice(afterRejecting error: TLSError) -> String? {
    switch (certificate, error.cause) {
    case (.issued, .unknownAuthority) where error.secretAuthority == .client:
      "the server has another join secret than the one that issued --certs-dir; issue the files again with `etcdctl cert NAME --proxy --host HOST`"
    case (.issued, .wrongHost), (.standby, .wrongHost):
      "the server is no member, but a proxy with a certificate for other hosts"
    case (.flags, .unknownAuthority), (.directory, .unknownAuthority):
      "the cluster is secured by a join secret. " + Self.certificateAdvice
    default: nil
    }
  }

  private static let certificateAdvice: String =
    "Run `etcdctl cert NAME --proxy --host HOST`, and start `etcd proxy` with `--certs-dir NAME`"

  /// Why an endpoint has refused a connection without TLS.
  static let plainRefusal: String =
    "\(ConnectionFailure.expectsTLS). If the cluster has a join secret: \(certificateAdvice)"

  /// Why a peer port with TLS ended the connection before its reply.
  func reason(forPeer rejection: ConnectionFailure) -> String {
    if case .tls(let error) = rejection {
      let advice: String =
        "; peer ports have their own flags: --peer-trusted-ca-file, --peer-cert-file and --peer-key-file"
      return explained(error, .peers)
        + (Self.namesFiles(peerSettings) || error.secretAuthority != nil ? "" : advice)
    }
    // A peer port checks the address after the handshake, so it sends no alert.
    return
      "it closed the connection without a reply, as a peer port does if --peer-cert-file is not valid for the proxy's "
      + "address, or has a name that the member does not allow; its log says why"
  }

  private static func namesFiles(_ settings: TLSSettings) -> Bool {
    !settings.isEmpty || !settings.trustedCAFile.isEmpty
  }
}
