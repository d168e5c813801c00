import Base
import StateMachine
import V2Tree
import Wire

/// Proposes requests that belong to no gRPC call. Each `done` is called exactly once: with the result, or with the reason why
/// the request was not applied.
protocol Proposer: AnyObject {
  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void)
  /// - Parameter isOwn: the member proposes this for itself, so the limit for clients' requests does not apply.
  func propose(_ request: V2Request, isOwn: Bool, _ done: @escaping (V2Outcome) -> Void)
  /// The disk is nearly full: only requests that free space may be proposed.
  var refusesWrites: Bool { get }
  /// What the members can read.
  var releases: ClusterReleases { get }
  /// Waits as a linearizable read does, without reading. `done` gets nil, or the reason why a read would fail.
  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void)
}

extension Proposer {
  /// Proposes a fact about the members in the one of its two forms that they read. `done` gets nil, or the reason for the failure.
  func propose(_ body: InternalRaftRequest.Body?, or request: V2Request, _ done: @escaping (String?) -> Void) {
    if let body, releases.membershipKind == .since35 {
      proposeOwn(body) { if case .failed(let status) = $0 { done(status.message) } else { done(nil) } }
    } else {
      propose(request, isOwn: true) {
        if case .failure(let error) = $0 { done(error.cause) } else { done(nil) }
      }
    }
  }
}
