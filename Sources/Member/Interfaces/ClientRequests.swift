import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Carries out the requests of clients, with their rights: writes go through the log, linearizable reads wait for their read index.
package protocol ClientRequests: RequestHandling {
  /// The disk is nearly full: only requests that free space may be proposed.
  var refusesWrites: Bool { get }
  /// Proposes a write. `done` gets the result and replies to the call.
  func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, then done: @escaping (ApplyResult) -> Void
  ) throws(RPCStatus)
  /// Reads linearizably. `done` gets the result and replies to the call. The header holds only the revision.
  func read(
    _ range: RangeRequest, for call: ServerCall, then done: @escaping (RangeResponse, RPCStatus?) -> Void)
  /// Calls `done` once the rows of all compactions that were committed by now are removed here.
  func whenCompacted(_ done: @escaping () -> Void)
}
