extension Limits {
  /// What Raft may hold, and what other members may send.
  package enum Raft {
    /// Encoded entries in one append message, and in one batch to apply. Large enough for a busy turn, small enough
    /// that a slow link shows progress. As etcd 3.4: etcdserver/raft.go, maxSizePerMsg.
    package static var messageBytes: Int { 1024 * 1024 }
    /// Append messages to one follower without an acknowledgement. As etcd 3.4: etcdserver/raft.go, maxInflightMsgs.
    package static var inflightMessages: Int { 512 }
    /// Reads that wait for a quorum on the leader. A further one is refused and its member retries. A member has one
    /// pending at a time, so only a faulty one reaches this.
    package static var pendingReads: Int { 4_096 }
    /// Payload that a leader accepts before any of it is committed. Above it, proposals are refused and clients retry.
    /// A stalled disk or a lost quorum then costs this much memory. etcd 3.4 has no bound.
    package static var uncommittedBytes: Int { 256 * 1024 * 1024 }
    /// Payload of one entry. With its frame it must fit into a record that the log can read back.
    package static var entryBytes: Int { Limits.WAL.recordBytes - 1024 }
    /// The list of unwritten entries keeps space for this many. After a burst it gives the rest back.
    package static var spareEntries: Int { 16_384 }
    /// No cluster reaches this term or index: an election adds one to the term, an entry one to the index.
    package static var term: UInt64 { 1 << 62 }
    package static var index: UInt64 { 1 << 62 }
    /// A message may raise a member's term by this much: more elections than a cluster holds in sixty years. The log
    /// tells an entry from a state by its term: a term twice as far ahead must be a member's id.
    package static var termLeap: UInt64 { 1 << 31 }
    /// Members that a snapshot may name. Seven are advised.
    package static var members: Int { 1_000 }
    /// Elections in a row without a leader that are logged in full. Split votes take two or three; more means that members are
    /// missing, and other lines name them.
    package static var loggedCampaigns: Int { 3 }
    /// Default of `--max-learners`. As etcd 3.4: membership/cluster.go, maxLearners.
    package static var learners: Int { 1 }
  }
}
