import EtcdBase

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
    /// How long `follow` waits for another one to leave its file, and `--once` then waits for that one to update it.
    static var lockTime: TimeSpan { .seconds(2) }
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
