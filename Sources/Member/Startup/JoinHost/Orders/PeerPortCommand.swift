import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdHTTP
import EtcdJoin
import EtcdTelemetry

/// Serves `etcdctl cluster peer-port` on the client port. It needs the join secret: an open peer port gives away more than root can read.
package final class PeerPortCommand {
  /// Why the peer ports have not changed.
  package struct Refusal: Error {
    let status: Int
    let reason: String

    package init(status: Int, _ reason: String) {
      self.status = status
      self.reason = reason
    }
  }

  package typealias Done = (Result<PeerPortState, Refusal>) -> Void
  package typealias Change = (_ isClosed: Bool, _ done: @escaping Done) -> Void

  private var gate: OrderGate
  private let isWitness: Bool
  private let change: Change?

  /// - Parameter change: nil unless the join secret protects the peer port.
  package init(_ settings: Settings, change: Change?) throws {
    gate = try OrderGate(settings, requireRoot: nil)
    isWitness = settings.isWitness
    self.change = change
  }

  package var pages: [String: Route] { [RecoveryOrder.peerPortPath: .any { [self] in serve($0) }] }

  private func serve(_ request: PageRequest) {
    let exchange = request.exchange
    func refuse(_ status: Int, _ reason: String) { PlainText.reply(exchange, status, reason + "\n") }
    guard gate.isDirect(exchange, isPeerPort: false) else { return }
    guard let change else {
      return refuse(400, "this member runs without --join-secret-file, or with peer certificates of its own")
    }
    if isWitness { return refuse(400, "this member is a witness: send the command to a member with data") }
    let state: String? = request.query["state"]
    if exchange.method == .put {
      guard state == "open" || state == "closed" else { return refuse(400, "the state must be open or closed") }
      guard exchange.headers.contains(RecoveryOrder.signatureField) else {
        return refuse(401, "this command needs the join secret")
      }
    }
    let isClosed: Bool = state == "closed"
    guard
      gate.admitsCommand(request, target: RecoveryOrder.peerPortTarget(isClosed: isClosed), isPeerPort: false)
    else { return }
    change(isClosed) { result in
      guard !exchange.isClosed else { return }
      switch result {
      case .success(let state): request.reply(200, JSONValue(["state": state.json]))
      case .failure(let refusal): refuse(refusal.status, refusal.reason)
      }
    }
  }
}
