import EtcdBase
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
  /// Calls `done` with nil once it is certain that this member leads, so that it may extend leases; else with the reason.
  func confirmLeadership(_ done: @escaping (RPCStatus?) -> Void)
  /// Waits until everything committed by now is applied here. `done` gets false after a second.
  func whenAppliedSoFar(_ done: @escaping (Bool) -> Void)
  /// Renews a lease and returns its time to live in seconds; nil for an unknown lease. Throws if this member does not lead.
  func renew(_ lease: LeaseID) throws(RPCStatus) -> Int64?
}

extension Proposer {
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
