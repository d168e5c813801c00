import EtcdBackup
import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDisk
import EtcdJoinSecret
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStartPlan
import EtcdTLS
import EtcdTracing
import EtcdTransport

/// What a member loads before it opens its data. A start stops at the first failure, and `--check-config` reports them all.
struct MemberPrerequisites {
  let clientTLS: Result<TLSContext?, any Error>
  let clientGate: Result<ClientGate?, any Error>
  let peerTLS: Result<PeerTLS, any Error>
  /// Nil unless the join secret protects the peer port.
  let records: Result<JoinCredentials?, any Error>
  let tokens: Result<TokenProvider, any Error>
  let backupKeys: Result<BackupKeyFile?, any Error>
  /// In the order in which a start meets them.
  private(set) var failures: [any Error] = []

  /// - Parameter isTrial: no file is created.
  init(_ settings: Settings, _ peerPort: PeerPortRecord, isTrial: Bool, _ log: Log) {
    var failures: [any Error] = []
    @discardableResult func attempt<Value>(_ load: () throws -> Value) -> Result<Value, any Error> {
      let result = Result(catching: load)
      // Several parts read the join secret.
      if case .failure(let error) = result, !failures.contains(where: { "\($0)" == "\(error)" }) {
        failures.append(error)
      }
      return result
    }
    attempt { try SpanExporter.collector(in: settings.clientPorts.tracing) }
    clientTLS = attempt { try makeTLS(settings, log.named("embed"), isTrial: isTrial) }
    clientGate = attempt { try makeClientGate(settings, log.named("embed")) }
    peerTLS = attempt {
      try makePeerTLS(settings, log.named("embed"), isTrial: isTrial, isClosed: peerPort.isClosed)
    }
    records = attempt {
      guard settings.securesPeersWithSecret else { return nil }
      return try JoinCredentials(
        forRecords: settings.join.secretFile, trustedFile: settings.join.trustedSecretFile)
    }
    tokens = attempt { try TokenProvider(settings, log.named("auth")) }
    backupKeys = attempt { try BackupKeyFile(path: settings.backup.keyFile) }
    if settings.join.isOn || !settings.join.secretFile.isEmpty { attempt { try JoinCredentials(settings) } }
    self.failures = failures
  }
}

/// The reasons, beside `StartFacts.contradiction`, why a member would refuse to start, one sentence each. It leaves no files, opens no port and
/// does not read the store.
package func obstaclesToMember(_ facts: StartFacts) -> [String] {
  let settings = facts.settings
  let loaded = MemberPrerequisites(settings, facts.peerPort, isTrial: true, .silent)
  let directory = settings.directory
  var found: [String?] = [HTTPServer.tooFewDescriptors()] + loaded.failures.map { "\($0)" }
  found.append(
    [directory.path, directory.member, directory.snap].lazy.compactMap(StartChecks.obstacle(toWritingIn:)).first
  )
  if !settings.walDirectory.isEmpty { found.append(StartChecks.obstacle(toWritingIn: directory.wal)) }
  do {
    // One DNS query, not half a minute of retries.
    var settings = settings
    settings.discovery.timeout = .zero
    if !facts.hasWAL { settings = try settingsWithSRVMembers(settings, .silent) }
    let tls = try? loaded.peerTLS.get()
    try Bootstrap(facts, settings, peerTLS: tls?.client, gate: tls?.gate, log: .silent).check()
  } catch { found.append("\(error)") }
  return found.compactMap(\.self)
}
