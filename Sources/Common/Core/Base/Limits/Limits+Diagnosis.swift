extension Limits {
  /// What members say about themselves at `/diagnosis`.
  package enum Diagnosis {
    /// Syncs of the log count for this long, and up to twice as long.
    package static var syncWindow: TimeSpan { .seconds(300) }
    /// The newest syncs count by themselves too, for this long and up to twice as long: a disk that has just become slow makes too
    /// few syncs to show among those of minutes.
    package static var newestSyncWindow: TimeSpan { .seconds(2) }
    /// Time for another member's reply. It takes no disk, so a member that needs longer is in trouble.
    package static var replyTimeout: TimeSpan { .seconds(2) }
    /// A member's reply: some 2 KB, and 200 bytes for each certificate and alarm.
    package static var factsBytes: Int { 256 * 1024 }
    /// The leader asks for its peers' statuses this soon after a link or the leader has changed, and then with exponential backoff.
    package static var firstStatusDelay: TimeSpan { .milliseconds(100) }
    /// A status of this age has missed two probes, and counts as unknown.
    package static var statusLifetime: TimeSpan { .seconds(12) }
    /// The safety check tries every subset of up to this many voters. In a larger cluster with broken links, its result may be unknown.
    package static var enumeratedVoters: Int { 12 }
    /// How long a command waits for an election or a reconnection before it refuses a change.
    package static var settlingTime: TimeSpan { .seconds(4) }
    /// Requests for the facts of all members that wait for the same replies.
    package static var waitingRequests: Int { 256 }
  }
}
