import EtcdBase
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Waits for a result of the replica: a client's call, or a part of the member itself.
///
/// The owner of the replica calls these methods, never the replica: a caller may propose again from inside them.
package protocol ReplicaCaller: AnyObject {
  /// The entry that it proposed was applied here.
  func applied(_ result: ApplyResult)
  /// The read may be served: everything that was committed when it came is applied here.
  func canRead()
  /// The read failed, or it is unknown whether the proposal will be applied.
  func failed(_ status: RPCStatus)
}

/// Tasks for the owner of a replica. `removeAll()` keeps the memory for the next ones.
package struct ReplicaOutput {
  /// For the log and the raft snapshots, in this order. `Replica.written` reports them.
  package var diskTasks: [DiskTask] = []
  /// To other members, at once. A `snap` message is followed by `Replica.reportSnapshot` in any case.
  package var messages: [RaftMessage] = []
  package var failures: [(caller: any ReplicaCaller, status: RPCStatus)] = []
  package var events: [ReplicaEvent] = []

  package init() {}

  package var isEmpty: Bool {
    diskTasks.isEmpty && messages.isEmpty && failures.isEmpty && events.isEmpty
  }

  package mutating func removeAll() {
    diskTasks.removeAll(keepingCapacity: true)
    messages.removeAll(keepingCapacity: true)
    failures.removeAll(keepingCapacity: true)
    events.removeAll(keepingCapacity: true)
  }
}

/// Rare events. Frequent ones have arrays of their own in `ReplicaOutput`.
package enum ReplicaEvent {
  case becameLeader
  /// Another leader is known, or none.
  case leaderChanged
  /// This leader proposed to revoke an expired lease.
  case leaseExpired(LeaseID, requestID: UInt64)
  /// Pass the result of `Replica.ask` to its caller.
  case leasesAnswered([LeaseAnswer], done: ([LeaseAnswer]) -> Void)
  /// Encode the v2 store for a snapshot, then call `done`.
  case encodeTree(V2Image, done: (Bytes) -> Void)
  /// A leader's snapshot is durable in the log. Open its store, then call `Replica.install`.
  case installSnapshot(RaftSnapshot)
}

/// One entry that was applied, and the caller on this member that waits for it.
package struct AppliedEntry {
  package var entry: Entry
  package var applied: Applied
  package var caller: (any ReplicaCaller)?
  /// The first entry of the present leader: everything that earlier leaders committed is applied.
  package var isFirstOfTerm: Bool
  /// The entry has removed one of two voters.
  package var leavesOneVoter: Bool
}
