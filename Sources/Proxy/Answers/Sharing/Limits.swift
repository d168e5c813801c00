import EtcdBase
import EtcdUpstream

extension Limits.GRPCProxy {
  /// The shortest time between two attempts to open a shared stream.
  static var streamRetryInterval: TimeSpan { .milliseconds(100) }
  /// A progress request without a reply for this long is repeated.
  static var progressReplyTime: TimeSpan { .milliseconds(500) }
  /// After that, its reply may still come for this long. A member waits for the leader up to its request timeout.
  static var lateProgressTime: TimeSpan { .seconds(10) }
  /// How often the positions of quiet watches are advanced. If a watch moves to another member, a compaction beyond its position ends it.
  static var positionInterval: TimeSpan { .seconds(1) }
  /// A stream that owes a reply for more than this many of those intervals, while a member with a leader is in reach, is given up.
  static var silentReviews: Int { 5 }
  /// So is a stream that has broken this often in a row, over at least this time, before its watches had caught up.
  static var streamFailures: Int { 3 }
  static var streamFailureTime: TimeSpan { .seconds(2) }
  /// The failure of a stream that has lasted this long does not add to earlier ones.
  static var healthyStreamTime: TimeSpan { .seconds(30) }
  /// Watches that were moved to their client's own stream are shared again after this time.
  static var ownStreamTime: TimeSpan { .seconds(60) }
  /// A watch whose permission check has failed this often, while a member with a leader is in reach, is left to a member to judge.
  static var permissionChecks: Int { 3 }
  /// Progress requests of one stream that wait. Further ones share their replies.
  static var owedProgressReplies: Int { 1_024 }
  /// Memory of a watch without its keys.
  static var watchOverheadBytes: Int { 256 }
  /// A watch's keys count this many times: in the tables, and twice on their way to the member. So the proxy reaches its own
  /// memory limit before a member would end the stream that all clients share.
  static var watchKeyCopies: Int { 3 }
  /// Keys and range ends up to this size together may enter the tables of the cache and of leasing, which bound only their
  /// number of rows. Requests with longer ones go to a member, and watches on their client's own stream.
  package static var trackedKeyBytes: Int { 1_024 }
  /// Leases with a renewal under way or remembered. A stream that renews another one ends.
  static var trackedLeases: Int { 500_000 }
  /// Memory of a renewal that waits for its reply.
  static var renewalBytes: Int { 128 }
  /// Events in one message to a client that accepts fragments. As etcd 3.4: `--max-request-bytes` and gRPC's
  /// overhead.
  static var fragmentBytes: Int { 2 * 1024 * 1024 }
  /// Leases whose last renewal is remembered, so that several clients share it. Renewals of others are forwarded one
  /// by one.
  package static var rememberedLeases: Int { Aging.room(2, of: 100_000) }
  /// The proxy does not see a lease expire, so it empties a full table, at most this often. Leases in use return with their next renewal.
  static var leasePurgeInterval: TimeSpan { .seconds(60) }
  /// Cached replies. As etcd 3.4: proxy/grpcproxy/cache/store.go, DefaultMaxEntries.
  package static var cachedReplies: Int { Aging.room(8, of: 2_048) }
  /// Bytes of all cached replies.
  static var cachedBytes: Int { 32 * 1024 * 1024 }
  /// Ranges with cached replies. Each is watched at a member.
  package static var cachedRanges: Int { Aging.room(2, of: 1_024) }
  /// Ranges requested once. A range is watched and cached when it is requested again.
  static var rememberedRanges: Int { Aging.room(8, of: 4_096) }
  /// A cached reply is fetched anew after this time even if nothing changed, since the client's permissions may have.
  package static var cacheTime: TimeSpan { .seconds(10) }
  /// Interval between checks whether members still serve callers without a name. After authentication was enabled,
  /// such callers may get shared replies for this long. The check is one small read, and only runs while something is
  /// shared.
  static var accessCheckInterval: TimeSpan { .milliseconds(500) }
}

extension Limits.HTTPProxy {
  /// A request up to this size that the proxy holds in full is covered by the fixed cost of its stream.
  package static var uncountedRequestBytes: Int { 1_024 }
}
