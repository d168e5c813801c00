import EtcdBase
import EtcdDiagnosis
import EtcdV2Tree

extension Limits.Diagnosis {
  /// Syncs of the log count for this long, and up to twice as long.
  static var syncWindow: TimeSpan { .seconds(300) }
  /// The newest syncs count by themselves too, for this long and up to twice as long: a disk that has just become slow makes too
  /// few syncs to show among those of minutes.
  static var newestSyncWindow: TimeSpan { .seconds(2) }
}

extension Limits.Events {
  /// Months of a quiet cluster, in some 250 KB.
  static var kept: Int { Aging.room(8, of: 1_000) }
  /// A request that deletes more keys is an event. Programs delete a few at a time; accidents take a whole prefix.
  static var deletedKeys: UInt64 { 100 }
  /// An event leaves out a longer name, or a range with a longer key.
  static var keyBytes: Int { 256 }
  /// A member asks its peers for their events this often, so that it holds them when the peer is lost.
  package static var exchangeInterval: TimeSpan { .seconds(60) }
  /// A store that stays near its quota crosses the mark after each compaction. That is one event in this time.
  static var quotaInterval: TimeSpan { .seconds(3_600) }
  /// Writes that wait for a disk that hangs. Further lines stay in memory, and the file is written anew later.
  static var waitingWrites: Int { 64 }
  /// After a failed write, a file is written anew at most this often.
  static var retryInterval: TimeSpan { .seconds(5) }
  /// Steps of the plots without requests wait for this many, so that an idle member leaves its disk alone.
  static var idleSteps: Int { 12 }
  /// The time of a revision is kept to the second for this long. Most accidents are noticed by then.
  static var exactSeconds: Int64 { 1_800 }
  /// Then to the minute for this long, and to the hour afterwards.
  static var minuteSeconds: Int64 { 86_400 }
  /// Times of revisions that stay when they are thinned out: over 30 days of a cluster that writes in every second.
  package static var revisionMarks: Int { 4_096 }
  /// The newest revisions are dated this exactly, for at least this many steps with writes: almost three minutes under constant load.
  static var recentResolution: TimeSpan { .milliseconds(10) }
  static var recentMarks: Int { 16_384 }
}

extension Limits.Page {
  /// Space reserved for a page of metrics, which has some 160 KB.
  static var metricsBytes: Int { 192 * 1024 }
  /// Key prefixes whose cost is recorded. With so many, any prefix that causes a hundredth of the load is among them.
  /// The table is searched in groups of 16.
  package static var prefixes: Int { 128 }
  /// The table of prefixes starts anew after this time, so that it shows the present. The one before is kept beside
  /// it.
  package static var prefixWindow: TimeSpan { .seconds(600) }
  /// A window younger than this says little; the one before is shown instead.
  static var shortestPrefixWindow: TimeSpan { .seconds(30) }
  /// The console's load "now" is that of one to two such times: a flood shows within seconds.
  static var presentLoad: TimeSpan { .seconds(3) }
  /// One point of the console's plots: short enough to see a pause, long enough to cost nothing.
  static var activityStep: TimeSpan { .seconds(5) }
  /// One hour, in some 50 KB: what happened before somebody looked.
  package static var activitySteps: Int { 720 }
  /// Leases whose last client a member remembers, in some 600 KB. Those of locks are the last to be forgotten.
  package static var leaseClients: Int { 4_096 }
  /// Where more leases are renewed, each eight of these take a new one at most this often: forgetting costs more than a renewal.
  package static var leaseClientPause: TimeSpan { .milliseconds(100) }
  /// Bytes kept of the addresses that proxies name for a client: two of IPv6.
  static var forwardedAddressBytes: Int { 96 }
}

extension Limits.Server {
  /// A member that is not serving after this time begins to report its status. A faster start does not pay for that.
  static var quietStartTime: TimeSpan { .milliseconds(500) }
}

extension Limits.V2 {
  /// Appends from which `/v2/stats/self` computes its rates. As etcd 3.4: v2stats/queue.go.
  static var statisticsSamples: Int { 200 }
}
