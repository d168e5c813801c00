import Base
import Services
import StateMachine
import Wire

/// Carries out the requests of clients, and those that the member makes for them: writes go through the log, linearizable reads
/// wait for their read index.
protocol MemberRequests: RequestHandling {
  /// How long a request may take. As etcd 3.4: etcdserver/config.go, ReqTimeout.
  var requestTimeout: TimeSpan { get }
  /// Unique in the cluster, also across restarts.
  func nextRequestID() -> UInt64
  /// What the members can read.
  var releases: ClusterReleases { get }

  /// Proposes a write with the rights of its caller. `done` gets the result and replies to the call.
  func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, then done: @escaping (ApplyResult) -> Void
  ) throws(RPCStatus)
  /// Proposes a write of the member itself: no rights and no quota apply.
  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void)

  /// Reads linearizably. `done` gets the result and replies to the call. The header holds only the revision.
  func read(
    _ range: RangeRequest, for call: ServerCall, then done: @escaping (RangeResponse, RPCStatus?) -> Void)
  /// Waits as a linearizable read does, without reading. `done` gets nil, or the reason why a read would fail.
  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void)
  /// Calls `done` with nil once it is certain that this member leads, so that it may extend leases; else with the reason.
  func confirmLeadership(_ done: @escaping (RPCStatus?) -> Void)
  /// Waits until everything committed by now is applied here. `done` gets false after a second.
  func whenAppliedSoFar(_ done: @escaping (Bool) -> Void)
  /// Calls `done` once the rows of all compactions that were committed by now are removed here.
  func whenCompacted(_ done: @escaping () -> Void)
  /// Renews a lease and returns its time to live in seconds; nil for an unknown lease. Throws if this member does not lead.
  func renew(_ lease: LeaseID) throws(RPCStatus) -> Int64?
}
