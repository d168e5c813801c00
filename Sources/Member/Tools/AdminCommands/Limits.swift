import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdOfflineCommands

extension Limits.Diagnosis {
  /// How long a command waits for an election or a reconnection before it refuses a change.
  static var settlingTime: TimeSpan { .seconds(4) }
}

extension Limits.Etcdctl {
  /// Signatures of `cluster init` that may be refused in a row. Another `cluster init` can use up the challenge first.
  static var bootstrapAttempts: Int { 3 }
  /// How long members may take to adopt a change of the peer port or of client TLS, unless `--command-timeout` is given.
  static var securityChangeTime: TimeSpan { .seconds(15) }
  /// Covers an election, or the reconnection of a member that has just restarted.
  static var resizeRetryTime: TimeSpan { .seconds(10) }
  /// Time for a member's reply to `doctor`. One that needs longer counts as unreachable.
  package static var doctorTime: TimeSpan { .seconds(3) }
  /// Time to hash the keys of a member: some GB.
  static var doctorHashTime: TimeSpan { .seconds(60) }
  /// Pause between two rounds of `doctor --watch`. A round costs each member a few connections.
  static var doctorInterval: TimeSpan { .seconds(1) }
  /// Keys that `space` reads. It reports the rest as not counted.
  static var spaceKeys: Int64 { 2_000_000 }
  /// Up to this many keys, `space` reads all values. Of more, it reads those of every 16th page.
  static var spaceFullKeys: Int64 { 50_000 }
  static var spaceSampledPages: Int { 16 }
  /// Prefixes that `space` lists. The others share a line.
  package static var spacePrefixes: Int { 10_000 }
  /// A change of members is tried again for this long while the cluster settles. A leader that has just been elected refuses it for some
  /// seconds.
  static var membershipPatience: TimeSpan { .seconds(30) }
  /// How often `member replace` asks how far a learner is.
  static var learnerInterval: TimeSpan { .milliseconds(500) }
  /// Replies in a row without the learner after which it counts as removed.
  static var learnerAbsences: Int { 10 }
  /// A learner that lacks no more entries than this is level: it gets them with the next messages.
  static var levelEntries: UInt64 { 1_000 }
  /// Plans that `auth apply` makes before it gives up. It needs two, and more only while another client changes users.
  static var authApplyRounds: Int { 8 }
  /// The pause between attempts of `auth apply --wait`. An election takes about this long.
  static var authApplyInterval: TimeSpan { .seconds(1) }
  /// Size of an empty store. No compaction frees that.
  static var emptyStoreBytes: Int64 { 36 * 1024 }
}

extension Limits.Fitness {
  /// How long the doctor waits for a member that is behind to apply another entry, and the pause between its requests.
  package static var progressTime: TimeSpan { .seconds(2) }
  package static var progressInterval: TimeSpan { .milliseconds(200) }
  /// How often the doctor asks for hashes until it has a revision that all members can hash.
  static var hashRounds: Int { 3 }
}

extension Limits.Undelete {
  /// Keys and bytes of one transaction: below the defaults of `--max-txn-ops` and `--max-request-bytes`. A refused one is halved.
  static var batchKeys: Int { 128 }
  static var batchBytes: Int { 1024 * 1024 }
  /// A transaction without a known outcome is repeated for this long, with these pauses: enough for several elections.
  static var retryTime: TimeSpan { .seconds(30) }
  static var retryInterval: TimeSpan { .milliseconds(250) }
  /// The command stops after so many refused keys. Each costs two requests, and the others would be refused too.
  static var refusedKeys: Int { 1_000 }
  /// The plan stays in memory up to this size. A larger one goes to a file.
  static var planBytes: Int { 4 * 1024 * 1024 }
  /// Keys of each kind that the plan lists for a person: all kinds fit on a screen. `--dry-run` lists all.
  static var listedKeys: Int { 10 }
  /// Leases whose state is remembered. With more, they are looked up again.
  static var knownLeases: Int { 100_000 }
  /// Revisions that the search for the newest deletion reads first, and the factor by which each further step reads more. Most deletions
  /// are recent, and Go's members send only 10,000 revisions a second.
  static var searchedRevisions: Int64 { 5_000 }
  static var searchGrowth: Int64 { 4 }
  /// Keys that are tracked to tell what earlier deletions have left missing. Each takes about 60 bytes.
  static var trackedKeys: Int { 200_000 }
  /// Revisions without a deletion, at the start of the searched history, after which a series of deletions counts as complete.
  static var seriesGap: Int64 { 1_000 }
  /// Between two requests for the progress of that search. Go's members serve watchers that are behind every 100 ms.
  static var progressInterval: TimeSpan { .milliseconds(250) }
}
