import EtcdBase
import EtcdPlatform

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
  private let isTrue: PerProcess<Bool>

  private init(_ name: StaticString, _ help: StaticString, initially: Bool) {
    self.name = name
    self.help = help
    isTrue = PerProcess { initially }
  }

  /// The metrics reference finds the declarations by this name.
  private static func gauge(_ name: StaticString, _ help: StaticString, initially: Bool) -> ReloadStatus {
    ReloadStatus(name, help, initially: initially)
  }

  package func set(_ value: Bool) { isTrue.value = value }

  package var value: UInt64 { isTrue.value ? 1 : 0 }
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

  private static let lastOutcome: PerProcess<Outcome?> = PerProcess { nil }

  /// Nil before the first reload. Any thread may read it.
  package static var last: Outcome? {
    get { lastOutcome.value }
    set { lastOutcome.value = newValue }
  }
}
