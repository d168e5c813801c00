extension Limits {
  /// What a member remembers in its journal: events, the times of revisions, and the console's plots.
  package enum Events {
    /// Months of a quiet cluster, in some 250 KB.
    package static var kept: Int { Aging.room(8, of: 1_000) }
    /// `/diagnosis/cluster` is asked every few seconds, and shows only the newest.
    package static var inDiagnosis: Int { 20 }
    /// The keys that a diagnosis looks up to tell whether a deletion was undone. It does so on the event loop.
    package static var comparedKeys: Int { 1_000 }
    /// A request that deletes more keys is an event. Programs delete a few at a time; accidents take a whole prefix.
    package static var deletedKeys: UInt64 { 100 }
    /// Clients choose the names and keys in a text. A longer text is cut.
    package static var textBytes: Int { 512 }
    /// An event leaves out a longer name, or a range with a longer key.
    package static var keyBytes: Int { 256 }
    /// All events as JSON, if each has the longest text and keys, and JSON escapes them.
    package static var pageBytes: Int { 4 * 1024 * 1024 }
    /// A member asks its peers for their events this often, so that it holds them when the peer is lost.
    package static var exchangeInterval: TimeSpan { .seconds(60) }
    /// And this long after an event of its own: the member that served the request knows who sent it.
    package static var exchangeDelay: TimeSpan { .seconds(2) }
    /// A store that stays near its quota crosses the mark after each compaction. That is one event in this time.
    package static var quotaInterval: TimeSpan { .seconds(3_600) }
    /// Writes that wait for a disk that hangs. Further lines stay in memory, and the file is written anew later.
    package static var waitingWrites: Int { 64 }
    /// After a failed write, a file is written anew at most this often.
    package static var retryInterval: TimeSpan { .seconds(5) }
    /// Steps of the plots without requests wait for this many, so that an idle member leaves its disk alone.
    package static var idleSteps: Int { 12 }
    /// The time of a revision is kept to the second for this long. Most accidents are noticed by then.
    package static var exactSeconds: Int64 { 1_800 }
    /// Then to the minute for this long, and to the hour afterwards.
    package static var minuteSeconds: Int64 { 86_400 }
    /// Times of revisions that stay when they are thinned out: over 30 days of a cluster that writes in every second.
    package static var revisionMarks: Int { 4_096 }
    /// The newest revisions are dated this exactly, for at least this many steps with writes: almost three minutes under constant load.
    package static var recentResolution: TimeSpan { .milliseconds(10) }
    package static var recentMarks: Int { 16_384 }
    /// Requests for the revision of a moment that wait for other members. Anybody may ask.
    package static var waitingLookups: Int { 16 }
  }
}
