import EtcdBase
import EtcdConfig
import EtcdJoinHost
import EtcdJoinSecret
import EtcdMonitoring
import EtcdProxyServer
import EtcdTLS
import EtcdTransport

extension StandbyTLS {
  /// - Parameter settings: those of the member that the standby may become.
  init(_ settings: Settings, _ log: Log) throws {
    func upstream(_ holder: ClusterSecrets.Holder) throws -> TLSSettings {
      let secrets = try ClusterSecrets(
        secretFile: settings.join.secretFile, trustedFile: settings.join.trustedSecretFile)
      var own: TLSSettings = try secrets.settings(for: holder)
      settings.tls.apply(to: &own)
      own.acceptMemberName(only: true)
      return own
    }
    let verifiesPeers: Bool = settings.securesPeersWithSecret && !settings.peerTLS.isAutomatic
    self.init(
      clients: try makeClientGate(settings, log).map { ($0, try upstream(.standby)) },
      peers: verifiesPeers ? try upstream(.peer(hosts: [])) : nil, membersHaveSecret: { isLobbyClosed })
  }
}
