import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransfer
import EtcdWire

/// Decides whether, and with which state, this member answers `POST /members/state` of a member that repairs itself. A `StoreOffer` then
/// sends that state.
final class StateSender {
  private(set) var offer: StoreOffer?
  private let receiver: MemberID
  private unowned let network: PeerNetwork
  /// The first request, until it is refused or the state is captured.
  private var waiting: Exchange?
  private var awaitsBarrier: Bool = false

  static func answer(_ request: StateRequest, _ exchange: Exchange, _ network: PeerNetwork) {
    guard StoreOffer.isContinuation(exchange) else {
      return StateSender(request.member, exchange, network).begin(request)
    }
    if let sender = network.stateSender, sender.receiver == request.member {
      exchange.userData = sender
      if sender.offer?.serve(exchange) == true { return }
    }
    PlainText.reply(exchange, 409, "it no longer has the state that it was sending\n", network.replyHeaders)
  }

  private init(_ receiver: MemberID, _ exchange: Exchange, _ network: PeerNetwork) {
    (self.receiver, waiting, self.network) = (receiver, exchange, network)
    exchange.userData = self
  }

  private var isBusy: Bool { waiting != nil || offer?.isBusy == true }

  private func begin(_ request: StateRequest) {
    if let reason: String = refusal(of: request) { return refuse(reason) }
    if let earlier = network.stateSender, earlier.isBusy, earlier.receiver != receiver {
      // `busy` extends the caller's patience. Two members without logs, which leave no quorum, would keep each other waiting forever.
      guard earlier.awaitsBarrier else { return refuse(StateRequest.busy) }
      return refuseWithoutQuorum("member \(earlier.receiver.hex) has lost its log too")
    }
    // The earlier transfer is over, or its receiver has given it up.
    exchange(&network.stateSender, with: self)?.cancel()
    guard request.needsBarrier else { return capture(for: request.member) }
    awaitsBarrier = true
    network.member.proposer.proposeOwn(LostLog.barrier) { [weak self] result in
      self?.awaitsBarrier = false
      if case .failed(let status) = result {
        self?.refuseWithoutQuorum(status.message)
      } else {
        // Later: the replica is in the middle of its entries.
        self?.network.loop.post { self?.capture(for: request.member) }
      }
    }
  }

  private func refuseWithoutQuorum(_ reason: String) {
    let advice = Renderer(network.member.settings, hasQuorum: false).advice(
      .when(.majorityLostLogs, .forceNewCluster(nil)))
    refuse("the other members commit nothing: \(reason). \(advice)")
  }

  private func refusal(of request: StateRequest) -> String? {
    let state: StateMachine = network.member.stateMachine
    if network.replica.isWitness { return "it is a witness" }
    if state.membership[request.member] == nil { return "it does not know member \(request.member.hex)" }
    // A member that repairs itself has no links. This also keeps the state from strangers while all members run.
    if request.member == network.replica.id || network.transport.activeSince(request.member) != nil {
      return "member \(request.member.hex) is running"
    }
    if state.alarms.isActive(.corrupt) {
      return "the cluster has the alarm CORRUPT, so no copy is known to be right"
    }
    if network.replica.isStalled || network.replica.isStopped { return "it is out of service" }
    return network.member.status.appliedIndex < request.leastIndex ? "it is behind" : nil
  }

  private func refuse(_ reason: String) {
    guard let exchange = waiting.take() else { return }
    PlainText.reply(exchange, 503, reason + "\n", network.transport.identity.clusterHeader)
  }

  private func capture(for member: MemberID) {
    network.replica.captureState(for: member) { [weak self] captured in
      guard let self, let exchange = waiting else { return }
      // This member may have adopted another history since it admitted the request.
      guard network.transport.histories.admitsRepair(exchange.headers, of: member) else {
        return refuse(LinkObstacle.otherHistoryText)
      }
      network.log(
        .notice,
        "sending the state at index \(captured.snapshot.metadata.index) to member \(member.hex), which repairs itself"
      )
      waiting = nil
      offer = StoreOffer(captured, exchange, headers: network.replyHeaders, network.member)
    }
  }

  /// Call it when the connection of a request is lost.
  func lost(_ exchange: Exchange) {
    if waiting === exchange { waiting = nil }
    offer?.lost(exchange)
  }

  func cancel() {
    waiting.take()?.reset(.cancel)
    offer.take()?.cancel()
  }
}
