import EtcdBase
import EtcdSettings
import EtcdTLS
import EtcdTransport
import EtcdUpstream

extension ProxySettings {
  /// The settings that follow from the issuer of the certificate in `--certs-dir`. It reads that file.
  func resolvingCertificate() throws -> ProxySettings {
    guard case .directory(let mayForwardIdentity) = features.certificate else { return self }
    let own: TLSSettings = memberTLS.outgoing
    _ = try TLSContext.logged(.client, own, .silent)
    guard let issued = own.issuedCertificate else {
      try requireSecureEndpoint()
      return self
    }
    // A TCP proxy shows its certificate only in its probes.
    guard issued.kind == .proxy || isTCP else {
      throw ProxyFailure(
        "\(own.certFile) was issued for a client. A proxy needs the files of `etcdctl cert NAME --proxy --host HOST`"
      )
    }
    var settings: ProxySettings = self
    settings.features.certificate = .issued
    settings.features.forwardsIdentity = mayForwardIdentity && !isTCP
    return settings
  }

  private func requireSecureEndpoint() throws(ProxyFailure) {
    guard !isTCP, !endpoints.isEmpty, endpoints.allSatisfy({ $0.lowercased().hasPrefix("http://") }) else {
      return
    }
    throw ProxyFailure(
      "--certs-dir cannot apply, because all of --endpoints begin with http://. Write https://, or remove it")
  }

  /// Clients with a password and load balancers need no certificate, as at a member, unless a flag restricts the certificates.
  var hasOptionalClientCertificates: Bool {
    features.certificate == .issued && !clientTLS.requiresClientCertificate
      && clientTLS.allowedHostnames.isEmpty
  }
}
