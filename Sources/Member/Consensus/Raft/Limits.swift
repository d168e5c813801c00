import EtcdBase

extension Limits.Raft {
  /// Encoded entries in one append message, and in one batch to apply. Large enough for a busy turn, small enough
  /// that a slow link shows progress. As etcd 3.4: etcdserver/raft.go, maxSizePerMsg.
  package static var messageBytes: Int { 1024 * 1024 }
  /// Append messages to one follower without an acknowledgement. As etcd 3.4: etcdserver/raft.go, maxInflightMsgs.
  static var inflightMessages: Int { 512 }
  /// Reads that wait for a quorum on the leader. A further one is refused and its member retries. A member has one
  /// pending at a time, so only a faulty one reaches this.
  package static var pendingReads: Int { 4_096 }
  /// Payload that a leader accepts before any of it is committed. Above it, proposals are refused and clients retry.
  /// A stalled disk or a lost quorum then costs this much memory. etcd 3.4 has no bound.
  static var uncommittedBytes: Int { 256 * 1024 * 1024 }
  /// The list of unwritten entries keeps space for this many. After a burst it gives the rest back.
  static var spareEntries: Int { 16_384 }
  /// Members that a snapshot may name. Seven are advised.
  package static var members: Int { 1_000 }
  /// Elections in a row without a leader that are logged in full. Split votes take two or three; more means that members are
  /// missing, and other lines name them.
  static var loggedCampaigns: Int { 3 }
}

extension Limits.Witness {
  /// Appends that wait for their commit: several times the window of Go's leaders.
  static var delayedAppends: Int { 4_096 }
  /// While a leader of Go's needs the witness, appends wait for this many ticks, to see whether it still does. Writes wait as long.
  static var trialTicks: Int { 2 }
  /// Election timeouts between two such trials.
  package static var electionsBetweenTrials: Int { 5 }
}
