extension Limits {
  /// `etcdctl undelete`.
  package enum Undelete {
    /// Keys and bytes of one transaction: below the defaults of `--max-txn-ops` and `--max-request-bytes`. A refused one is halved.
    package static var batchKeys: Int { 128 }
    package static var batchBytes: Int { 1024 * 1024 }
    /// A transaction without a known outcome is repeated for this long, with these pauses: enough for several elections.
    package static var retryTime: TimeSpan { .seconds(30) }
    package static var retryInterval: TimeSpan { .milliseconds(250) }
    /// The command stops after so many refused keys. Each costs two requests, and the others would be refused too.
    package static var refusedKeys: Int { 1_000 }
    /// The plan stays in memory up to this size. A larger one goes to a file.
    package static var planBytes: Int { 4 * 1024 * 1024 }
    /// Keys of each kind that the plan lists for a person: all kinds fit on a screen. `--dry-run` lists all.
    package static var listedKeys: Int { 10 }
    /// Leases whose state is remembered. With more, they are looked up again.
    package static var knownLeases: Int { 100_000 }
    /// Revisions that the search for the newest deletion reads first, and the factor by which each further step reads more. Most deletions
    /// are recent, and Go's members send only 10,000 revisions a second.
    package static var searchedRevisions: Int64 { 5_000 }
    package static var searchGrowth: Int64 { 4 }
    /// Keys that are tracked to tell what earlier deletions have left missing. Each takes about 60 bytes.
    package static var trackedKeys: Int { 200_000 }
    /// Revisions without a deletion, at the start of the searched history, after which a series of deletions counts as complete.
    package static var seriesGap: Int64 { 1_000 }
    /// Between two requests for the progress of that search. Go's members serve watchers that are behind every 100 ms.
    package static var progressInterval: TimeSpan { .milliseconds(250) }
    /// Wait for a backup that lacks the newest revisions, and the time between two looks: a member closes a file every ten seconds.
    package static var backupTime: TimeSpan { .seconds(15) }
    package static var backupInterval: TimeSpan { .seconds(1) }
  }
}
