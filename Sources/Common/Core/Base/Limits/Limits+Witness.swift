extension Limits {
  /// A member that votes and keeps no keys, and the preferred leader.
  package enum Witness {
    /// Size of a file of its log: 25,000 entries without their data.
    package static var segmentBytes: Int { 1_000_000 }
    /// Entries between two raft snapshots. They bound its memory and its log, at 40 bytes each.
    package static var snapshotCount: Int { 20_000 }
    /// Files of the log and raft snapshots that it keeps. The older one serves if the newer snapshot is damaged.
    package static var keptFiles: Int { 2 }
    /// How often it removes old files and releases memory. Most of its memory is code that an election or a new link has touched once.
    package static var cleanUpInterval: TimeSpan { .seconds(1) }
    /// Code that one page fault maps. A smaller value keeps less code resident, but costs more faults after each cleanup.
    package static var faultAroundBytes: Int { 16 * 1024 }
    /// Appends that wait for their commit: several times the window of Go's leaders.
    package static var delayedAppends: Int { 4_096 }
    /// While a leader of Go's needs the witness, appends wait for this many ticks, to see whether it still does. Writes wait as long.
    package static var trialTicks: Int { 2 }
    /// Election timeouts between two such trials.
    package static var electionsBetweenTrials: Int { 5 }
    /// Election timeouts for which a member must keep up before it gets the leadership for its priority. It may be starting or flapping.
    package static var levelElections: Int { 3 }
    /// Pause after a transfer of leadership, before the next one for a priority. Each delays writes a little.
    package static var handOverPause: TimeSpan { .seconds(60) }
  }
}
