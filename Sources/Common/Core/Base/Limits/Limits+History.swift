extension Limits {
  /// What members remember and tell each other about their history, and what they keep of replaced data.
  package enum History {
    /// Earlier timelines that a history lists. It travels in a header, and older ancestors only improve messages.
    package static var ancestors: Int { 8 }
    /// The largest revision bump of a forced start. The store's own revision gets the other half of the range.
    package static var revisionBump: Int64 { Int64(Limits.Raft.index / 2) }
    /// Terms whose first entries a member remembers. A log that forked before the oldest of them cannot be recognized.
    package static var termMarks: Int { 32 }
    /// The largest statement of a peer that is parsed. A real one has at most 3 kB.
    package static var statementBytes: Int { 16 << 10 }
    /// How long a member waits for a peer's statement, and for the entry that gives the cluster its identity.
    package static var replyTimeout: TimeSpan { .seconds(2) }
    /// A member that must stop because of a conflict waits this long, so that its peers can read its statement too.
    package static var exitDelay: TimeSpan { .seconds(1) }
    /// A conflict that lasts is logged this often.
    package static var reminderInterval: TimeSpan { .seconds(60) }
    /// Damaged copies that stay in quarantine. The oldest one beyond this is removed after a repair has succeeded.
    package static var quarantinedCopies: Int { 3 }
    /// Damaged copies other than the newest are also removed while together they are larger than this.
    package static var quarantinedBytes: Int { 2 << 30 }
  }
}
