extension Limits {
  /// How members find damaged data, and mend it.
  package enum Repair {
    /// Digests that a member keeps for the others, which may be that many compactions behind.
    package static var digests: Int { 100 }
    /// Rounds in which a member asks for the others' digests, a second apart. A larger store takes longer to hash than that, but on all members.
    package static var rounds: Int { 30 }
    /// Replaced rows that the hash of a compaction notes, in 2 MB. With more, it searches the index for each old row.
    package static var replacedRows: Int { 90_000 }
    /// Wait for another member's digest.
    package static var replyTimeout: TimeSpan { .seconds(2) }
    /// The check of log and store pauses this many times as long as it took, so it uses a hundredth of a processor at most.
    package static var checkPauseFactor: Int64 { 100 }
    /// Attempts of that check to read the store's meta pages between two commits. Then it gives up until its next run.
    package static var metaReads: Int { 10 }
    /// Pause between two such attempts: about a commit's sync.
    package static var metaReadPause: TimeSpan { .milliseconds(5) }
    /// A damaged member looks for a healthy one for this long: enough for an election. Then it ends with advice, and its next start tries again.
    package static var patience: TimeSpan { .seconds(10) }
    /// Pause between two such attempts.
    package static var retryInterval: TimeSpan { .milliseconds(250) }
    /// The source of a repair may be silent for this long, while it commits and measures its store.
    package static var sourceSilence: TimeSpan { .seconds(60) }
    /// Repairs in one run of the program. More point to a broken disk or to a bug, and the member ends at the next damage.
    package static var restarts: Int { 20 }
  }
}
