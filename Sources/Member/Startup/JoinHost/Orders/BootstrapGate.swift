import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdHTTP
import EtcdJoin
import EtcdTelemetry

/// Serves `etcdctl cluster init` in the lobby, to those who may give recovery orders. An empty cluster has no users, so whoever bootstraps
/// it owns it.
final class BootstrapGate {
  static let path: String = RecoveryOrder.bootstrapPath

  /// Not that of the recovery orders: `cluster init` repeats its request, and each time the challenge changes.
  private var gate: OrderGate
  /// Takes the consent, and returns what the process waits for.
  private let allow: (Presence.Consent) -> String

  init(_ settings: Settings, allow: @escaping (Presence.Consent) -> String) throws {
    gate = try OrderGate(settings, requireRoot: nil)
    self.allow = allow
  }

  func route(isPeerPort: Bool) -> Route { .any { [self] in serve($0, isPeerPort: isPeerPort) } }

  private func serve(_ request: PageRequest, isPeerPort: Bool) {
    let isForced: Bool = request.query["force"] == "true"
    let target: String = RecoveryOrder.bootstrapTarget(isForced: isForced)
    guard gate.admitsCommand(request, target: target, isPeerPort: isPeerPort) else { return }
    request.reply(200, JSONValue(["waiting": .string(allow(isForced ? .forced : .given))]))
  }
}
