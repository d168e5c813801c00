import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdStateMachine
import EtcdStoreFiles
import EtcdTelemetry
import EtcdWire
import Glibc

/// What a member does about a damaged store when no other member can repair it. It keeps running and keeps its files, so that the intact keys
/// can be read. It refuses the damaged rows, reports itself unhealthy, and raises the CORRUPT alarm under its own ID.
///
/// The alarm is raised once. An operator may disarm it, to overwrite the damaged keys and compact their old rows away.
final class DamageAlarm {
  private unowned let proposer: any Proposer
  private let metrics: Metrics
  private let id: MemberID
  /// Names the member and the file.
  private let subject: String
  private let renderer: Renderer
  private let advice: String
  private let log: Log
  private var isDue: Bool = false

  init(_ member: MemberContext, storePath: String) {
    proposer = member.proposer
    metrics = member.metrics
    id = member.status.id
    subject = "the store \(storePath) of member \(member.settings.name) (\(id.hex))"
    log = member.log
    renderer = Renderer(member.settings)
    advice = renderer.advice(
      .inspectDisk(directory: storePath), .restoreBackup,
      .when(.othersHaveQuorum, .replaceLater(member.settings.name, nil)))
    // A member that restarts itself after a crash verifies the whole store anyway.
    if onDamage == nil { defaultStoreEngine.requireFullScanAfterFault(path: storePath) }
    onFatalDamage = { [subject, advice, log] rule in
      defaultStoreEngine.requireFullScan(path: storePath)
      log(
        .critical,
        "\(subject) is damaged: \(rule). The member cannot go on, and keeps its files. \(advice)")
      LogRelay.shared.flush()
      _exit(1)
    }
  }

  func raise(_ rule: String) {
    guard !metrics.scrub.isStoreDamaged else { return }
    (metrics.scrub.isStoreDamaged, isDue) = (true, true)
    metrics.scrub.storeFindings += 1
    log(
      .error,
      "\(subject) is damaged: \(rule). No other member can repair it, so it raises the alarm CORRUPT. Intact keys can still be read; "
        + "requests that need a damaged value fail. Copy the data that you need before a restart, which succeeds only if the damage "
        + "is limited to values. \(advice). \(renderer.advice(.overwriteDamagedKeys))")
  }

  /// A scrub has found no damage.
  func clear() {
    guard metrics.scrub.isStoreDamaged else { return }
    (metrics.scrub.isStoreDamaged, isDue) = (false, false)
    log(
      .notice,
      "\(subject) matches its checksums again. The alarm CORRUPT may still be active. \(renderer.advice(.run(.disarm)))"
    )
  }

  /// Call it about once a second, once the log of earlier runs is applied.
  func step() {
    guard exchange(&isDue, with: false) else { return }
    proposer.proposeOwn(.alarm(AlarmRequest(action: .activate, memberID: id.rawValue, alarm: .corrupt))) {
      [unowned self] result in
      if case .failed = result { isDue = metrics.scrub.isStoreDamaged }
    }
  }
}
