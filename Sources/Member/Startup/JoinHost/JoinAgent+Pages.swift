import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdJoin
import EtcdPeers
import EtcdRecovery
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdWire

// What operators see and change: `/cluster` on the client port, and the findings of the doctor.

extension JoinAgent {
  /// - Parameter requireRoot: calls its closure if the request may administer the cluster, and refuses the request otherwise.
  package func clientPages(requireRoot: @escaping (PageRequest, @escaping () -> Void) -> Void) -> [String:
    Route]
  {
    [
      "/cluster": .get { [unowned self] request in requireRoot(request) { self.status(request) } },
      "/cluster/size": .command { [unowned self] request in requireRoot(request) { self.resize(request) } },
      BootstrapGate.path: bootstrapState,
    ]
  }

  /// A member has nothing left to allow, so `etcdctl cluster init` needs no credentials here.
  var bootstrapState: Route {
    .command { [unowned self] request in
      let waiting: String? = lostQuorum?.line ?? (clients.isServing ? nil : "the member is starting")
      request.reply(
        200,
        JSONValue(["cluster": .string(member.status.clusterID.hex), "waiting": waiting.map { .string($0) }]))
    }
  }

  /// For the doctor, which merges those of all members.
  package var findings: [Finding] {
    // The doctor reports a missing leader by itself.
    let shared =
      view?.own.leads == true || view?.leader == nil && (view?.own.hasLeader == true || lostQuorum != nil)
      ? plan : []
    let dropped = (view?.own.leads == true ? keeper.record.dropped : []).map { seat in
      Finding(
        join: .notAddedAgain(seat.title, isWitness: seat.isWitness),
        remedies: [
          .addDropped(seat.title, peerURLs: seat.peerURLs, isWitness: seat.isWitness),
          .giveUpDropped(size: Int(keeper.record.size?.voters ?? 1)),
        ],
        etcdctl: surveyor.base.etcdctl)
    }
    return shared + dropped + setAside.findings(member: member.settings.name, surveyor.base.etcdctl)
  }

  package var copiesWithLostWrites: Int { setAside.countWithLostWrites }

  private func status(_ request: PageRequest) {
    let seats = (view?.own.seats ?? []).sorted { $0.title < $1.title }
    request.reply(
      200,
      JSONValue([
        "cluster": .string(member.status.clusterID.hex), "size": keeper.stored.size?.voters.json,
        "voters": seats.filter(\.isDataVoter).map(\.title).json,
        "learners": seats.filter(\.isLearner).map(\.title).json,
        "witnesses": seats.filter(\.isWitness).map(\.title).json, "plan": plan.json,
      ]))
  }

  /// The entry has no effect. It proves that there is a quorum, and its index orders this resize after all earlier ones.
  private func resize(_ request: PageRequest) {
    guard let voters = request.query["voters"].flatMap({ Int($0) }), (1...Limits.Join.voters).contains(voters)
    else {
      return PlainText.reply(
        request.exchange, 400, "the size must be a number from 1 to \(Limits.Join.voters)\n")
    }
    if voters == 1, let witness = view?.own.seats.first(where: \.isWitness) {
      return PlainText.reply(
        request.exchange, 400,
        "a single voter would depend on the witness \(witness.title): remove that first\n")
    }
    member.proposer.proposeOwn(LostLog.barrier) { [unowned self] result in
      if case .failed(let status) = result {
        return PlainText.reply(request.exchange, 503, "the size was not changed: \(status.message)\n")
      }
      let size = ClusterSize(
        voters, edition: max(member.status.committedIndex, (keeper.record.size?.edition ?? 0) &+ 1))
      keeper.record.size = size
      keeper.record.dropped = []
      keeper.record.events.append("was asked to resize the cluster to \(voters)")
      resizes.append((size, member.loop.now + Limits.Join.replyLifetime, request))
      surveyor.survey.hurry(now: member.loop.now)
    }
  }

  func settleResizes(_ view: MemberView, now: Instant) {
    for resize in exchange(&resizes, with: []) where !resize.request.exchange.isClosed {
      if view.isDurable(resize.size) {
        status(resize.request)
      } else if now >= resize.deadline {
        PlainText.reply(
          resize.request.exchange, 503,
          "no majority of voters with --join has stored the size yet. It takes effect when one has\n")
      } else {
        resizes.append(resize)
      }
    }
  }
}
