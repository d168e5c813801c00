import EtcdMVCC
import EtcdV2Tree
import EtcdWire

/// The result of applying one entry, for its proposer.
package enum ApplyResult: Sendable {
  case put(PutResult)
  case deleteRange(DeleteResult)
  case txn(TxnResponse)
  /// The compaction is scheduled. The reply to a *physical* one is sent when its rows are gone.
  case compaction(CompactionResponse)
  case leaseGrant(LeaseGrantResponse)
  case leaseRevoke(LeaseRevokeResponse)
  case alarm(AlarmResponse)
  /// The result of a v2 request, or of a request that a member made about itself.
  case v2(V2Outcome)
  /// The reply to a request about users and roles. The owner fills in the header.
  case auth(any AuthReply)
  /// A user signed in. The token is empty if the proposer signs one.
  case signedIn(Credential, token: String)
  /// No result: the leader's empty entry, a checkpoint, a version.
  case nothing
  case failed(RPCStatus)
}

/// One applied entry.
package struct Applied: Sendable {
  /// The request number that its proposer waits for. 0 if none does.
  package var requestID: UInt64
  package var result: ApplyResult
  /// A membership change that passed or failed its checks. The owner passes it to Raft.
  package var change: CheckedConfigChange?
  /// The write was applied although it did not fit this member's quota. The owner raises the NOSPACE alarm.
  package var exceedsQuota: Bool = false
}

/// A membership change for Raft. If the membership refused it, its node is 0, on every member alike.
package struct CheckedConfigChange: Sendable {
  package var change: ConfChange
  package var isAccepted: Bool
}
