import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdStorage
import EtcdTelemetry
import EtcdWire

/// Answers `POST /members/state` of a member that repairs itself: the length of a raft snapshot, that snapshot, and the store. That is a store
/// stream, each part preceded by its length, if the request accepts one, and otherwise a bbolt image. A thread reads it at the receiver's speed.
final class StateSender {
  let exchange: Exchange
  private unowned let network: PeerNetwork
  private var body: BackgroundSequence<Bytes>?
  private var awaitsBarrier: Bool = false
  /// Until the reply is complete.
  private var receiver: MemberID?

  init(_ exchange: Exchange, _ network: PeerNetwork) {
    self.exchange = exchange
    self.network = network
  }

  func begin(_ request: StateRequest) {
    if let reason: String = refusal(of: request) { return refuse(reason) }
    if let earlier: StateSender = network.stateSender, let other: MemberID = earlier.receiver {
      guard other == request.member else {
        // `busy` extends the caller's patience. Two members without logs, which leave no quorum, would keep each other waiting forever.
        guard earlier.awaitsBarrier else { return refuse(StateRequest.busy) }
        return refuseWithoutQuorum("member \(other.hex) has lost its log too")
      }
      // The member has given that request up.
      earlier.cancel()
      earlier.exchange.reset(.cancel)
    }
    (network.stateSender, receiver) = (self, request.member)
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
    let advice = Renderer(usesJoin: network.member.settings.join.isOn, hasQuorum: false).advice(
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
    receiver = nil
    PlainText.reply(exchange, 503, reason + "\n", network.transport.identity.clusterHeader)
  }

  private func capture(for member: MemberID) {
    network.replica.captureState(for: member) { [weak self] captured in
      guard let self, receiver != nil else { return }
      // This member may have adopted another history since it admitted the request.
      guard network.transport.histories.admitsRepair(exchange.headers, of: member) else {
        return refuse(LinkObstacle.otherHistoryText)
      }
      network.log(
        .notice,
        "sending the state at index \(captured.snapshot.metadata.index) to member \(member.hex), which repairs itself"
      )
      let snapshot: Bytes = captured.snapshot.encoded()
      let isStream: Bool = exchange.headers["accept"] == StateRequest.streamType
      var headers: HeaderList = network.transport.identity.clusterHeader
      if isStream { headers.add("content-type", StateRequest.streamType) }
      exchange.sendHeaders(200, headers)
      exchange.send(MetaKey.encode(UInt64(snapshot.count)) + snapshot)
      body = BackgroundSequence(network.member.completions, Self.producer(of: captured, isStream: isStream)) {
        [unowned self] in resume()
      }
    }
  }

  private static func producer(of captured: CapturedState, isStream: Bool) -> BackgroundSequence<Bytes>.Producer
  {
    if isStream {
      let writer: StoreStreamWriter = StoreStreamWriter(captured.view, sentWith: captured.snapshot)
      return { () throws(BoltError) in try writer.nextPart().map { MetaKey.encode(UInt64($0.count)) + $0 } }
    }
    let next: () throws(BoltError) -> ImagePiece? = SnapshotWriter(captured.view, sentWith: captured.snapshot)
      .pieces()
    return { () throws(BoltError) in try next().map { if case .bytes(let bytes) = $0 { bytes } else { [] } } }
  }

  /// Call it when the exchange has drained.
  func resume() {
    do throws(BoltError) {
      while exchange.canSend, let step: BackgroundSequence<Bytes>.Step = try body?.next() {
        switch step {
        case .element(let bytes): if !bytes.isEmpty { exchange.send(bytes) }
        case .pending: return
        case .end:
          cancel()
          exchange.finish()
        }
      }
    } catch {
      network.log(.error, "the state cannot be sent: \(error)")
      cancel()
      exchange.reset(.internalError)
    }
  }

  /// Sends nothing more, and frees the view of the store.
  func cancel() { (body, receiver) = (nil, nil) }
}

/// What a member that repairs itself asks for.
package struct StateRequest {
  let member: MemberID
  /// The state must not be older.
  let leastIndex: UInt64
  /// See `LostLog`.
  let needsBarrier: Bool

  static let path: String = "/members/state"
  static let streamType: String = "application/vnd.etcd.store-stream"
  /// The refusal that is worth waiting for.
  package static let busy: String = "it sends its state to another member"

  package init(of member: MemberID, _ demand: StateDemand) {
    self.member = member
    leastIndex = demand.leastIndex
    needsBarrier = demand.needsBarrier
  }

  init?(json: Bytes) {
    guard let value: JSONValue = try? JSONValue(parsing: json), let member: UInt64 = value["member"]?.uint64,
      let index: UInt64 = value["leastIndex"]?.uint64, let needsBarrier: Bool = value["needsBarrier"]?.bool
    else { return nil }
    (self.member, leastIndex, self.needsBarrier) = (MemberID(member), index, needsBarrier)
  }

  var json: Bytes {
    JSONValue([
      "member": .integer(member.rawValue), "leastIndex": .integer(leastIndex),
      "needsBarrier": .bool(needsBarrier),
    ]).serialized()
  }
}
