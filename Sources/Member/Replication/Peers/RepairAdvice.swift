import EtcdBase
import EtcdConfig
import EtcdDiagnosis

/// Tells the operator of a member that has lost its data how to go on.
///
/// - Parameter clientURLs: those of the other members; empty if none of them answers.
package func repairAdvice(_ settings: Settings, isAlone: Bool, clientURLs: [String]) -> String {
  Renderer(settings).advice(
    .restoreDirectory,
    isAlone
      ? .when(.dataIsLost, .restoreBackup)
      : .when(.othersHaveQuorum, .replace(settings.name, endpoints: clientURLs)))
}

extension Renderer {
  /// For the advice of the member with these settings.
  package init(_ settings: Settings, hasQuorum: Bool = true) {
    self.init(etcdctl: EtcdctlCall(settings), usesJoin: settings.join.isOn, hasQuorum: hasQuorum)
  }
}

extension EtcdctlCall {
  /// Its recovery commands run on the machine, or in the container, of the member with these settings.
  package init(_ settings: Settings) {
    self.init()
    let (secret, tls) = (settings.join.secretFile, settings.peerTLS)
    // A standby proxy does not take orders at its client port.
    let usesPeerPort = secret.isEmpty || settings.isStandbyProxy
    recoveryEndpoints = (usesPeerPort ? settings.advertisePeerURLs : settings.advertiseClientURLs).prefix(1)
      .map(\.text)
    let pair =
      tls.outgoingKeyFile.isEmpty
      ? (tls.certificateFile, tls.keyFile) : (tls.outgoingCertificateFile, tls.outgoingKeyFile)
    let files =
      [("join-secret-file", secret)]
      + (usesPeerPort ? [("cacert", tls.trustedCAFile), ("cert", pair.0), ("key", pair.1)] : [])
    recoveryFlags = files.filter { !$1.isEmpty }.map { "--\($0)=\($1)" }
    // All members may share a certificate for the name.
    if usesPeerPort, !tls.trustedCAFile.isEmpty, let name = settings.join.target?.dnsName {
      recoveryFlags.append("--join-name=" + name)
    }
  }
}
