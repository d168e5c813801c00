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

extension Limits {
  /// `etcdctl register` and `etcdctl follow`.
  enum Agent {
    /// The pause after a call that failed at every endpoint.
    static var retryPause: TimeSpan { .milliseconds(250) }
    /// With a long TTL, a deleted key still returns after this time.
    static var longestRenewalInterval: TimeSpan { .seconds(5) }
    /// The pause between two checks of a service.
    static var checkInterval: TimeSpan { .seconds(1) }
    /// How much of a failed check's page or output is logged.
    static var checkDetailBytes: Int { 300 }
    /// Changes of a check's reason are logged at once up to this number, and then one in each interval.
    static var checkLogBurst: Int { 6 }
    static var checkLogInterval: TimeSpan { .seconds(60) }
    /// How long the exit waits for an HTTPS check. One that takes longer is waiting for the network.
    static var checkStopTime: TimeSpan { .milliseconds(500) }
    /// A CA file with all public roots has a twentieth of this.
    static var caFileBytes: Int { 4 * 1024 * 1024 }
    /// The leases that `register` still recognizes as its own when a restore brings them back.
    static var formerLeases: Int { 256 }
    /// The longest pause between attempts to register during an outage, and between reads of a key that another process has taken over.
    static var longestRetryPause: TimeSpan { .seconds(1) }
    /// How long an unreachable cluster may delay the stop of a service.
    static var removalTime: TimeSpan { .seconds(2) }
    /// Keys that change all the time cause at most ten reads and fsyncs per second.
    static var shortestReadPause: TimeSpan { .milliseconds(100) }
    /// While a watch cannot be opened, the keys are read this often.
    static var longestReadPause: TimeSpan { .seconds(2) }
    /// The keys are also read without an event, because Go's gRPC proxy keeps a watch open and silent after a restore.
    static var rereadInterval: TimeSpan { .seconds(30) }
    /// Keys in one read, so that a large prefix does not occupy a member for long.
    static var pageKeys: Int64 { 1_000 }
    /// The backoff of a command that fails.
    static var firstCommandPause: TimeSpan { .seconds(1) }
    static var longestCommandPause: TimeSpan { .seconds(30) }
    /// A command or check of `follow` that takes longer is killed, and counts as failed.
    static var commandTime: TimeSpan { .seconds(60) }
    /// How long the processes that a service leaves behind get to exit, as with `docker stop`.
    static var serviceStopTime: TimeSpan { .seconds(10) }
    /// How long a running command gets to exit when `follow` is stopped.
    static var commandStopTime: TimeSpan { .seconds(5) }
    /// The pause after each run of the command. A burst causes fewer than ten reloads per second, and a program that was only
    /// signaled can read the file before the next trial replaces it.
    static var reloadPause: TimeSpan { .milliseconds(100) }
    /// While a check fails even with the last good file, it runs at most this often.
    static var probePause: TimeSpan { .seconds(10) }
    /// How long a list that the cluster has lost is held back. It spans several of the longest renewal intervals.
    static var registrationTime: TimeSpan { .seconds(20) }
    /// A mirror states an upper bound of its age, which counts from its last confirmation and not from its last event.
    static var ageToleranceSeconds: Int64 { 10 }
    /// The most that Linux allows for the value of an extended attribute, and for the list of their names.
    static var attributeBytes: Int { 65_536 }
    /// Whoever can write a key must not be able to fill the log with its name.
    static var loggedKeyBytes: Int { 256 }
    /// The most that Linux follows in one path.
    static var symbolicLinks: Int { 40 }
  }
}
