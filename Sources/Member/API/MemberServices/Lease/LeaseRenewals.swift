import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdTransport
import EtcdWire

/// Renews leases at the leader, which may be this member. Only the leader ends leases, so only a renewal there counts.
///
/// Renewals gather while a request is under way, and go with the next one. Those without an answer are repeated, at the next leader too.
/// They fail only when no leader has answered any renewal for the time of a request, or when their own retries have taken that long.
///
/// Renewals travel with Raft's messages. Only a leader that runs Go etcd needs HTTP requests.
final class LeaseRenewals {
  private struct Renewal {
    var lease: Int64
    var caller: KeepAliveReplies?
    var ticket: Int
    var since: Instant
    /// When an attempt first ended without an answer.
    var firstFailure: Instant?
  }

  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private unowned let leader: any LeaderClient
  private let loop: EventLoop
  /// The next ones come first. Each caller counts its own against the memory of its connection.
  private var waiting: ArraySlice<Renewal> = []
  /// Requests that wait for their reply, or that wait to be retried because they got no answer at all.
  private var underWay: Int = 0
  private var lastAnswer: Instant = Instant(nanoseconds: 0)

  init(_ member: MemberContext, _ leader: any LeaderClient) {
    proposer = member.proposer
    status = member.status
    self.leader = leader
    loop = member.loop
  }

  /// `caller` gets `ticket` back with the result.
  func add(_ lease: Int64, for caller: KeepAliveReplies? = nil, ticket: Int = 0) {
    waiting.append(Renewal(lease: lease, caller: caller, ticket: ticket, since: loop.now))
  }

  /// Sends the renewals that have gathered. Call it at the end of each turn.
  func step() {
    while !waiting.isEmpty {
      let isBatch: Bool = proposer.canAskLeader
      guard underWay < (isBatch ? Limits.Lease.batchesUnderWay : Limits.Peer.leaderConnections) else { return }
      let renewals: [Renewal] = removeNext(isBatch ? Limits.Lease.batchRenewals : 1)
      if renewals.isEmpty { continue }
      underWay += 1
      let leases: [Int64] = renewals.map(\.lease)
      let done: ([Int64?]?) -> Void = { [unowned self] in finish(renewals, $0 ?? leases.map { _ in nil }) }
      if isBatch {
        proposer.ask(leases.map { LeaseQuery(LeaseID($0), renews: true) }) { done($0.map(\.renewedTTL)) }
      } else {
        sendSingle(leases[0], done)
      }
    }
  }

  private func removeNext(_ count: Int) -> [Renewal] {
    let next: [Renewal] = waiting.prefix(count).filter(isStillWanted)
    waiting = waiting.count > count ? waiting.dropFirst(count) : []
    return next
  }

  /// Fails a renewal whose time is over.
  private func isStillWanted(_ renewal: Renewal) -> Bool {
    if renewal.caller?.isWaiting == false { return false }
    let deadline: Instant =
      min(renewal.firstFailure ?? loop.now, max(renewal.since, lastAnswer)) + proposer.requestTimeout
    guard let failure = status.failureOfLeaderCall(isLate: loop.now >= deadline) else { return true }
    renewal.caller?.failed(failure)
    return false
  }

  /// As etcd 3.4: lease/leasehttp/http.go, RenewHTTP.
  private func sendSingle(_ lease: Int64, _ done: @escaping ([Int64?]?) -> Void) {
    leader.call(LeaderPost(path: "/leases", body: LeaseKeepAliveRequest(id: lease).encoded())) { outcome in
      switch outcome.read({ try? LeaseKeepAliveResponse(decoding: $0) }) {
      case .answered(let reply): done(reply.id == lease ? [reply.ttl] : nil)
      case .refused: done(outcome.isLeaseNotFound ? [0] : nil)
      case .noAnswer, .notUnderstood: done(nil)
      }
    }
  }

  /// A TTL is nil for a renewal without an answer.
  private func finish(_ renewals: [Renewal], _ ttls: [Int64?]) {
    var unanswered: [Renewal] = []
    for (var renewal, ttl) in zip(renewals, ttls) {
      if let ttl {
        renewal.caller?.renewed(ticket: renewal.ticket, ttl: ttl)
      } else {
        renewal.firstFailure = renewal.firstFailure ?? loop.now
        unanswered.append(renewal)
      }
    }
    if unanswered.count < renewals.count { lastAnswer = loop.now }
    // A lease whose answer has to wait must not delay the others.
    for renewal in unanswered
    where lastAnswer >= renewal.since && loop.now - renewal.since >= Limits.Lease.orderTime {
      renewal.caller?.setAside(ticket: renewal.ticket)
    }
    let blocksOthers: Bool = unanswered.count == renewals.count && !proposer.canAskLeader
    if !blocksOthers { underWay -= 1 }
    if !unanswered.isEmpty {
      leader.whenWorthRepeating { [unowned self, unanswered] in
        if blocksOthers { underWay -= 1 }
        waiting.insert(contentsOf: unanswered, at: waiting.startIndex)
        step()
      }
    }
    // This turn's `step` may be over.
    if !waiting.isEmpty, !blocksOthers { loop.post {} }
  }
}
