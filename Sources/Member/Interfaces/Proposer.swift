import EtcdBase
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Carries out the requests that a member makes in its own name: no rights and no quota apply. Each `done` is called exactly once, with
/// the result or with the reason for the failure.
package protocol Proposer: AnyObject {
  /// How long a request may take. As etcd 3.4: etcdserver/config.go, ReqTimeout.
  var requestTimeout: TimeSpan { get }
  /// What the members can read.
  var releases: ClusterReleases { get }
  /// Unique in the cluster, also across restarts.
  func nextRequestID() -> UInt64

  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void)
  /// - Parameter isOwn: the member proposes this for itself, so the limit for clients' requests does not apply.
  func propose(_ request: V2Request, isOwn: Bool, _ done: @escaping (V2Outcome) -> Void)

  /// Waits as a linearizable read does, without reading. `done` gets nil, or the reason why a read would fail.
  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void)

  /// False if `ask` cannot reach the present leader: see `Replica.canAskLeader`.
  var canAskLeader: Bool { get }
  /// Makes one attempt to get answers from the leader, which may be this member.
  func ask(_ queries: [LeaseQuery], _ done: @escaping ([LeaseAnswer]) -> Void)
  /// Renews a lease at once. The answer is `unknown` unless this member is the only voter.
  func renewAlone(_ lease: LeaseID) -> LeaseAnswer
}

extension Proposer {
  /// A random-looking ID, positive as etcd's are.
  package func newLeaseID() -> Int64 {
    while true {
      let id = Int64(bitPattern: nextRequestID() & (1 << 63 - 1))
      if id != 0 { return id }
    }
  }

  /// Asks the leader for the remaining time of a lease, and reads its keys from this member's store. `done` gets nil for a lease that does
  /// not exist. Without an answer, `failed` is called instead.
  package func timeToLive(
    _ request: LeaseTimeToLiveRequest, _ state: StateMachine, failed: @escaping () -> Void,
    _ done: @escaping (EncodedLease?) -> Void
  ) {
    ask([LeaseQuery(LeaseID(request.id), renews: false)]) { [unowned self] answers in
      guard case .alive(let ttl, let grantedTTL) = answers[0] else {
        return answers[0] == .gone ? done(nil) : failed()
      }
      let times = LeaseTimeToLiveResponse(id: request.id, ttl: ttl, grantedTTL: grantedTTL)
      guard request.keys else { return done(EncodedLease(times)) }
      awaitReadIndex { failure in
        guard failure == nil else { return failed() }
        done(state.lessor.exists(LeaseID(request.id)) ? EncodedLease(times, keysIn: state.store) : nil)
      }
    }
  }

  /// Proposes a fact about the members in the one of its two forms that they read. `done` gets nil, or the reason for the failure.
  package func propose(
    _ body: InternalRaftRequest.Body?, or request: V2Request, _ done: @escaping (String?) -> Void
  ) {
    if let body, releases.membershipKind == .since35 {
      proposeOwn(body) { if case .failed(let status) = $0 { done(status.message) } else { done(nil) } }
    } else {
      propose(request, isOwn: true) {
        if case .failure(let error) = $0 { done(error.cause) } else { done(nil) }
      }
    }
  }
}
