import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDisk
import EtcdJoinSecret
import EtcdMemberServices
import EtcdPeers
import EtcdPlatform
import EtcdTransport
import EtcdWAL

/// The reasons why a member would refuse to start, one sentence each; empty if it would start. For `--check-config`: it leaves
/// no files, opens no port and does not read the data directory.
package func obstaclesToMember(_ settings: Settings) -> [String] {
  var found: [String] = []
  func attempt(_ check: () throws -> Void) {
    do { try check() } catch { found.append("\(error)") }
  }
  if let problem = HTTPServer.tooFewDescriptors() { found.append(problem) }
  attempt { _ = try makeTLS(settings.withoutAutomaticPairs, .silent) }
  var peers = PeerTLS()
  attempt { peers = try makePeerTLS(settings.withoutAutomaticPairs, .silent) }
  attempt { _ = try TokenProvider(settings, .silent) }
  if settings.join.isOn { attempt { _ = try JoinCredentials(settings) } }
  let directory = settings.directory
  let own = [directory.path, directory.member, directory.snap].lazy.compactMap(
    StartChecks.obstacle(toWritingIn:))
  if let problem = own.first { found.append(problem) }
  if !settings.walDirectory.isEmpty, let problem = StartChecks.obstacle(toWritingIn: directory.wal) {
    found.append(problem)
  }
  attempt {
    // One DNS query, not half a minute of retries.
    var settings = settings
    settings.discoveryTimeout = .zero
    if !localDisk.value.hasWAL(in: directory.wal) { settings = try settingsWithSRVMembers(settings, .silent) }
    try Bootstrap(settings, peerTLS: peers.client, log: .silent).check()
  }
  return found
}

extension Settings {
  /// A start creates the key pairs of `--auto-tls`. The check creates none, so it leaves out the URLs that need them.
  fileprivate var withoutAutomaticPairs: Settings {
    var settings = self
    if clientTLS.isAutomatic, clientTLS.isEmpty {
      settings.listenClientURLs = []
      settings.listenClientHTTPURLs = []
      settings.listenMetricsURLs = []
    }
    guard peerTLS.isAutomatic, peerTLS.isEmpty else { return settings }
    settings.listenPeerURLs = []
    settings.advertisePeerURLs = []
    settings.initialCluster = ""
    return settings
  }
}
