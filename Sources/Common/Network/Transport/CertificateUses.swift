import EtcdBase
import EtcdConfig
import EtcdTLS
import Glibc

/// Which certificate files a program uses for what, and whether their extended key usages allow that.
///
/// A wrong key usage only matters if the remote side verifies the certificate, which the settings can suggest but not prove. So a data
/// directory that was used before turns every problem into a warning: that deployment may work, and must remain upgradable.
package struct CertificateUses: Sendable {
  package private(set) var all: [CertificateUse] = []
  private var hasRunBefore: Bool = false

  /// Wrong key usages that break this configuration. Reads the files, and skips those that cannot be read.
  package var problems: [String] { all.filter(isFatal).compactMap(\.misuse) }
  /// Wrong key usages that may break it, depending on the remote side.
  package var warnings: [String] { all.filter { !isFatal($0) }.compactMap(\.misuse) }

  private func isFatal(_ use: CertificateUse) -> Bool { use.expectsVerification && !hasRunBefore }

  package init(member settings: Settings) {
    hasRunBefore = ["/member", "/witness"].contains { access(settings.dataDirectory + $0, F_OK) == 0 }
    addClientPorts(settings, generatedIn: "/fixtures/client")
    guard settings.listenPeerURLs.contains(where: \.scheme.isSecure) || Self.namesSecurePeers(settings) else {
      return
    }
    let files = settings.peerTLS
    let listed = (try? InitialCluster(parsing: settings.initialCluster))?.members.count ?? 0
    let hasPeers = listed > 1 || settings.usesDiscovery || settings.join.isOn && settings.join.clusterSize > 1
    let listens = settings.listenPeerURLs.contains(where: \.scheme.isSecure)
    if listens {
      all.append(.init(.servingPeers, files.serving, flag: "--peer-cert-file", expectsVerification: hasPeers))
    }
    // The members of a cluster normally have the same peer settings.
    let verifies = listens && (files.requiresClientCertificate || !files.trustedCAFile.isEmpty)
    addOutgoing(.callingPeers, files, prefix: "--peer-", expectsVerification: hasPeers && verifies)
  }

  package init(proxy settings: Settings) {
    hasRunBefore = access(settings.dataDirectory + "/proxy", F_OK) == 0
    addClientPorts(settings, generatedIn: "/proxy/clientCerts")
    // A proxy that requires client certificates normally stands in front of members that do.
    let files = settings.proxyUsesPeerFiles ? settings.peerTLS : settings.clientTLS
    addOutgoing(
      .callingMembers, files, prefix: settings.proxyUsesPeerFiles ? "--peer-" : "--",
      expectsVerification: settings.clientTLS.requiresClientCertificate)
    addOutgoing(
      .callingPeers, settings.peerTLS, prefix: "--peer-",
      expectsVerification: settings.peerTLS.requiresClientCertificate && Self.namesSecurePeers(settings))
  }

  package init(_ settings: UnifiedProxySettings) {
    addClientPorts(settings.base, generatedIn: settings.generatedPairFolder)
    all.append(.init(.callingMembers, settings.memberTLS.outgoing, flag: "--cert"))
    all.append(.init(.callingPeers, settings.base.peerTLS.outgoing, flag: "--peer-cert-file"))
  }

  package init(_ settings: GRPCProxySettings) {
    addListener(settings.clientTLS, generatedIn: settings.dataDirectory + "/fixtures/proxy")
    all.append(.init(.callingMembers, settings.upstreamTLS.outgoing, flag: "--cert"))
    addJoin(settings.join)
  }

  package init(_ settings: GatewaySettings) {
    let files = TLSSettings(
      certFile: settings.certificateFile, keyFile: settings.keyFile, trustedCAFile: settings.trustedCAFile)
    all.append(.init(.callingMembers, files, flag: "--cert"))
    addJoin(settings.join)
  }

  private mutating func addClientPorts(_ settings: Settings, generatedIn directory: String) {
    let urls = settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs
    guard urls.contains(where: \.scheme.isSecure) else { return }
    addListener(settings.clientTLS, generatedIn: settings.dataDirectory + directory)
  }

  private mutating func addListener(_ files: TLSFiles, generatedIn directory: String) {
    var tls = files.isAutomatic && files.isEmpty ? SelfSigned.files(in: directory) : files.serving
    tls.trustedCAFile = files.trustedCAFile
    all.append(.init(.servingClients, tls, flag: "--cert-file", expectsVerification: true))
  }

  private mutating func addOutgoing(
    _ purpose: CertificateUse.Purpose, _ files: TLSFiles, prefix: String, expectsVerification: Bool
  ) {
    let isShared = files.outgoingCertificateFile.isEmpty
    all.append(
      .init(
        purpose, files.outgoing, flag: prefix + (isShared ? "cert-file" : "client-cert-file"),
        separateFlags: isShared ? "\(prefix)client-cert-file and \(prefix)client-key-file" : nil,
        expectsVerification: expectsVerification))
  }

  private mutating func addJoin(_ join: ProxyJoinSettings) {
    if join.target != nil { all.append(.init(.callingPeers, join.peerTLS.outgoing, flag: "--peer-cert-file")) }
  }

  private static func namesSecurePeers(_ settings: Settings) -> Bool {
    let members = (try? InitialCluster(parsing: settings.initialCluster))?.members
    return members?.values.joined().contains(where: \.scheme.isSecure) ?? false
  }
}

extension UnifiedProxySettings {
  /// Where the data directory keeps the key pair of `--auto-tls`. It may have belonged to either of the older proxies.
  package var generatedPairFolder: String {
    access(base.dataDirectory + "/clientCerts", F_OK) == 0 ? "/clientCerts" : "/fixtures/proxy"
  }
}

extension TLSFiles {
  fileprivate var serving: TLSSettings {
    TLSSettings(certFile: certificateFile, keyFile: keyFile, trustedCAFile: trustedCAFile)
  }

  /// The key pair and the CA file for connections that this program opens.
  package var outgoing: TLSSettings {
    if outgoingCertificateFile.isEmpty { return serving }
    return TLSSettings(
      certFile: outgoingCertificateFile, keyFile: outgoingKeyFile, trustedCAFile: trustedCAFile)
  }
}
