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
import EtcdStartPlan
import EtcdTLS
import EtcdTracing
import EtcdTransport

/// What a member loads before it opens its data. A start stops at the first failure, and `--check-config` reports them all.
struct MemberPrerequisites {
  let clientTLS: Result<TLSContext?, any Error>
  let peerTLS: Result<PeerTLS, any Error>
  let tokens: Result<TokenProvider, any Error>
  let backupKeys: Result<BackupKeyFile?, any Error>
  /// In the order in which a start meets them.
  private(set) var failures: [any Error] = []

  /// - Parameter isTrial: no file is created.
  init(_ settings: Settings, isTrial: Bool, _ log: Log) {
    var failures: [any Error] = []
    @discardableResult func attempt<Value>(_ load: () throws -> Value) -> Result<Value, any Error> {
      let result = Result(catching: load)
      if case .failure(let error) = result { failures.append(error) }
      return result
    }
    attempt { try SpanExporter.collector(in: settings.clientPorts.tracing) }
    clientTLS = attempt { try makeTLS(settings, log.named("embed"), isTrial: isTrial) }
    peerTLS = attempt { try makePeerTLS(settings, log.named("embed"), isTrial: isTrial) }
    tokens = attempt { try TokenProvider(settings, log.named("auth")) }
    backupKeys = attempt { try BackupKeyFile(path: settings.backup.keyFile) }
    if settings.join.isOn { attempt { try JoinCredentials(settings) } }
    self.failures = failures
  }
}

/// The reasons, beside `StartFacts.contradiction`, why a member would refuse to start, one sentence each. It leaves no files, opens no port and
/// does not read the store.
package func obstaclesToMember(_ facts: StartFacts) -> [String] {
  let settings = facts.settings
  let loaded = MemberPrerequisites(settings, isTrial: true, .silent)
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
    try Bootstrap(facts, settings, peerTLS: try? loaded.peerTLS.get().client, log: .silent).check()
  } catch { found.append("\(error)") }
  return found.compactMap(\.self)
}
