import EtcdBase
import Synchronization

/// A fact about the configuration that members and proxies export as a gauge. Any thread may read it.
package final class ReloadStatus: Sendable {
  package static let reloadSucceeded: ReloadStatus = gauge(
    "etcd_config_last_reload_successful", "0 if the last reload rejected the configuration file, 1 otherwise.",
    initially: true)
  package static let needsRestart: ReloadStatus = gauge(
    "etcd_config_restart_required",
    "1 if the last successful reload found changes that need a restart, 0 otherwise.", initially: false)
  package static let upgradeSucceeded: ReloadStatus = gauge(
    "etcd_config_last_upgrade_successful", "0 if the last upgrade with SIGUSR2 was refused, 1 otherwise.",
    initially: true)
  package static let all: [ReloadStatus] = [reloadSucceeded, needsRestart, upgradeSucceeded]

  package let name: StaticString
  package let help: StaticString
  private let isTrue: Atomic<Bool> = Atomic(false)

  private init(_ name: StaticString, _ help: StaticString) { (self.name, self.help) = (name, help) }

  private static func gauge(_ name: StaticString, _ help: StaticString, initially: Bool) -> ReloadStatus {
    let status = ReloadStatus(name, help)
    status.set(initially)
    return status
  }

  package func set(_ value: Bool) { isTrue.store(value, ordering: .relaxed) }

  package var value: UInt64 { isTrue.load(ordering: .relaxed) ? 1 : 0 }
}

extension ReloadStatus {
  /// A finished reload.
  package struct Outcome: Sendable {
    package let time: WallTime
    /// Why the configuration file or the tenants file was rejected. It may quote the file, including the names of tenants.
    package let error: String?

    package init(time: WallTime, error: String?) {
      self.time = time
      self.error = error
    }
  }

  private static let lastOutcome: Mutex<Outcome?> = Mutex(nil)

  /// Nil before the first reload. Any thread may read it.
  package static var last: Outcome? {
    get { lastOutcome.withLock { $0 } }
    set { lastOutcome.withLock { $0 = newValue } }
  }
}
