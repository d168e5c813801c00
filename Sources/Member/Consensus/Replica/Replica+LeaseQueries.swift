import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// Takes lease queries to the leader, which may be this member, and brings its answers back.
//
// The queries are attached to a request for a read index. They therefore take the same links as proposals, and the leader sees them only
// after a quorum has confirmed its term. With three voters a follower's request is that confirmation, so a renewal takes one round trip.
// The leader answers without waiting for its disk. A query that arrives twice only extends its lease.

/// The queries of one turn, which share a message.
struct LeaseRound {
  struct Call {
    let queries: [LeaseQuery]
    let done: ([LeaseAnswer]) -> Void
  }

  let context: Bytes
  let calls: [Call]
  let began: Instant
  var sentAt: Instant

  var queries: [LeaseQuery] { calls.flatMap(\.queries) }
}

extension Replica {
  /// False without a leader, and if it runs Go etcd, which takes lease requests only over HTTP.
  package var canAskLeader: Bool {
    isLeader || releases.runsSwift(MemberID(node.lead))
  }

  /// Asks the leader. Within the request timeout, `ReplicaEvent.leasesAnswered` has an answer for each query.
  package func ask(_ queries: [LeaseQuery], _ done: @escaping ([LeaseAnswer]) -> Void) {
    leases.gathered.append(LeaseRound.Call(queries: queries, done: done))
  }

  func sendLeaseQueries(now: Instant) {
    let calls: [LeaseRound.Call] = exchange(&leases.gathered, with: [])
    guard canAskLeader else { return finish(calls, with: nil) }
    let context: Bytes = Node.probeContext(requestIDs.next(), waitsForHeartbeat: false)
    let round = LeaseRound(context: context, calls: calls, began: now, sentAt: now)
    leases.rounds.append(round)
    send(round)
  }

  /// A round that Raft refuses is treated like one that is lost.
  private func send(_ round: LeaseRound) { try? node.readIndex(round.context, question: round.queries.encoded) }

  func repeatLeaseQueries(now: Instant) {
    while let oldest = leases.rounds.first, now - oldest.began > options.requestTimeout {
      finish(leases.rounds.removeFirst().calls, with: nil)
    }
    for place in leases.rounds.indices
    where (now - leases.rounds[place].sentAt) * Limits.Lease.sendsPerElectionTimeout >= options.electionTimeout
    {
      leases.rounds[place].sentAt = now
      send(leases.rounds[place])
    }
  }

  /// Call it when the leader has changed, since the next one may have to be asked in another way, and when the member stops.
  func abandonLeaseQueries() {
    for round in exchange(&leases.rounds, with: []) { finish(round.calls, with: nil) }
    if isStopped { finish(exchange(&leases.gathered, with: []), with: nil) }
  }

  func handle(_ attachment: ReadState.Attachment, of read: ReadState, now: Instant) {
    switch attachment {
    case .question(let bytes, let follower) where follower != id.rawValue:
      guard let queries = [LeaseQuery](decoding: bytes) else { return }
      node.answer(read, of: follower, with: answer(queries, now: now).encoded)
    case .question: finishRound(of: read, now: now) { answer($0.queries, now: now) }
    case .answer(let bytes): finishRound(of: read, now: now) { _ in [LeaseAnswer](decoding: bytes) }
    }
  }

  private func finishRound(of read: ReadState, now: Instant, answers: (LeaseRound) -> [LeaseAnswer]?) {
    guard let place = leases.rounds.firstIndex(where: { $0.context == read.context }) else { return }
    let round: LeaseRound = leases.rounds.remove(at: place)
    // Some clients count a TTL from the arrival of the response. A successor may be elected right after the confirmation, but extends
    // every lease by an election timeout. Any delay beyond that is deducted, in whole seconds.
    let excess: TimeSpan = now - round.began - options.electionTimeout
    let seconds: Int64 = excess > .zero ? (excess.nanoseconds - 1) / 1_000_000_000 + 1 : 0
    let completed: [LeaseAnswer] = zip(answers(round) ?? [], round.queries).map { completing($0, about: $1.id) }
    finish(round.calls, with: seconds == 0 ? completed : completed.map { $0.deducting(seconds: seconds) })
  }

  private func finish(_ calls: [LeaseRound.Call], with answers: [LeaseAnswer]?) {
    let count: Int = calls.reduce(0) { $0 + $1.queries.count }
    var rest: ArraySlice<LeaseAnswer> =
      answers.flatMap { $0.count == count ? $0[...] : nil } ?? ArraySlice(repeating: .unknown, count: count)
    for call in calls {
      output.events.append(.leasesAnswered(Array(rest.prefix(call.queries.count)), done: call.done))
      rest = rest.dropFirst(call.queries.count)
    }
  }
}
