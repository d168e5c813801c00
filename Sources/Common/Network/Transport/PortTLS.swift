import EtcdBase
import EtcdPlatform
import EtcdSettings
import EtcdTLS

/// How a program secures its client ports or its peer ports.
package struct PortTLS: Sendable {
  package var files: TLSFiles
  package var options: TLSOptions
  /// Where a generated key pair is kept.
  package var directory: String
  /// No file is created. Where a key pair would be generated, there is no context.
  package var isTrial: Bool
  /// See `TLSSettings.otherPort`.
  package var otherPort: TLSSettings.OtherPort?

  package init(_ files: TLSFiles, _ options: TLSOptions, directory: String, isTrial: Bool) {
    self.files = files
    self.options = options
    self.directory = directory
    self.isTrial = isTrial
  }

  package var generatesPair: Bool { files.isAutomatic && files.isEmpty }

  /// The context of the client ports; nil if no URL uses TLS. As etcd 3.4: embed/etcd.go, configureClientListeners.
  package func clientContext(_ clientURLs: [EndpointURL], metrics: [EndpointURL], _ log: Log) throws
    -> TLSContext?
  {
    let urls = (clientURLs + metrics).filter(\.scheme.isSecure)
    guard let first = urls.first else { return nil }
    if files.isEmpty, !files.isAutomatic {
      throw TLSSetupFailure(
        metrics.contains(first)
          ? "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url \(first.text)"
          : "TLS key/cert (--cert-file, --key-file) must be provided for client url \(first.text) with HTTPS scheme"
      )
    }
    guard let tls = try settings(for: urls, forClientsToo: false) else { return nil }
    return try TLSContext.logged(.server, tls, log)
  }

  /// With the configured key pair, or one that is generated for the hosts of `urls`.
  package func settings(for urls: [EndpointURL], forClientsToo: Bool) throws -> TLSSettings? {
    try options.check()
    var tls = TLSSettings()
    if generatesPair, isTrial {
      try checkGeneratedPair()
      return nil
    } else if generatesPair {
      tls = try SelfSigned.settings(
        in: directory, hosts: urls.map(\.host), forClientsToo: forClientsToo,
        years: max(1, options.selfSignedYears))
    } else if files.isEmpty {
      throw TLSSetupFailure(
        "cannot listen on TLS for \(urls.first?.authority ?? "peer"): KeyFile and CertFile are not presented")
    } else if files.certificateFile.isEmpty || files.keyFile.isEmpty {
      throw TLSSetupFailure(
        "KeyFile and CertFile must both be present[key: \(files.keyFile), cert: \(files.certificateFile)]")
    } else {
      tls.certFile = files.certificateFile
      tls.keyFile = files.keyFile
    }
    tls.trustedCAFile = files.trustedCAFile
    tls.clientCertAuth = files.requiresClientCertificate
    tls.crlFile = files.revocationFile
    tls.otherPort = otherPort
    tls.allowedHostnames = files.allowedHostnames
    tls.allowedCNs = files.allowedCommonNames
    options.apply(to: &tls)
    return tls
  }

  /// The other files must be readable, and the directory writable unless the pair exists.
  private func checkGeneratedPair() throws {
    if !files.trustedCAFile.isEmpty {
      _ = try TLSContext.logged(.client, TLSSettings(trustedCAFile: files.trustedCAFile), .silent)
    }
    guard !fileExists(SelfSigned.files(in: directory).certFile),
      let problem = StartChecks.obstacle(toWritingIn: directory)
    else { return }
    throw TLSSetupFailure(problem)
  }
}

extension TLSOptions {
  package func check() throws {
    guard minVersion == "TLS1.3", maxVersion == "TLS1.2" else { return }
    throw TLSSetupFailure("--tls-min-version=TLS1.3 and --tls-max-version=TLS1.2 leave no version to speak")
  }

  package func apply(to tls: inout TLSSettings) {
    tls.cipherSuites = cipherSuites
    if minVersion == "TLS1.3" { tls.minVersion = .tls13 }
    if maxVersion == "TLS1.2" { tls.maxVersion = .tls12 }
  }
}

extension TLSContext {
  /// A context that logs what happens to its files.
  package static func logged(_ role: Role, _ tls: TLSSettings, _ log: Log) throws -> TLSContext {
    let context: TLSContext
    do throws(TLSError) { context = try TLSContext(role, tls) } catch { throw TLSSetupFailure(error.explained) }
    if role == .server, let weakness = context.weakness {
      log(.warning, "the certificate \(tls.certFile) is used, but \(weakness)")
    }
    context.onReloadFailure = { error in
      log.paced(by: error.description)?(
        .warning,
        "the changed key pair \(tls.certFile) cannot be used, the former stays in use: \(error.explained)")
    }
    context.logTrustChanges(to: log)
    return context
  }

  /// Logs each reload of the CA file, and the reason if a changed CA file or revocation file cannot be used.
  package func logTrustChanges(to log: Log) {
    let file: String = settings.trustedCAFile
    let direction: String = role == .server ? "incoming" : "outgoing"
    onTrustChange = { change in
      switch change {
      case .reloaded(let subjects):
        let named: String = subjects.prefix(Limits.Auth.loggedCAs).map { goQuoted($0) }.joined(separator: ", ")
        log(
          .info,
          "reloaded the trusted CA file \(file) for \(direction) connections: \(subjects.count) trusted (\(named))"
        )
      case .keptPrevious(let error):
        log(.warning, "cannot reload the trusted CA file, the previous CAs stay in use: \(error.explained)")
      case .unreadableRevocations(let error):
        log(
          .warning,
          "cannot read the revocation file, all certificates are refused until it is fixed: \(error.explained)")
      }
    }
  }
}

/// The reason why TLS cannot be set up as configured.
package struct TLSSetupFailure: Error, CustomStringConvertible {
  package let description: String
  init(_ description: String) { self.description = description }
}
