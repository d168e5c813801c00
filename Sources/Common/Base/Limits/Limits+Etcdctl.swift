extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// After a failed call, the member has this long to report its status: whether it knows a leader.
    package static let statusTimeout = TimeSpan.milliseconds(500)
    /// A command that waits without an end says so after this time.
    package static let waitNoticeTime = TimeSpan.seconds(3)
    /// Largest reply of the v2 API: a whole tree comes as one.
    package static let v2ReplyBytes = 512 * 1024 * 1024
    /// Keys of a range's first page, and of any page. Small ranges come in one page, and no request blocks a member for
    /// long.
    package static let firstPageKeys: Int64 = 1_000
    package static let pageKeys: Int64 = 50_000
    /// Size that a page should have: the cost of a request does not matter, and it fits in memory.
    package static let pageBytes = 4 * 1024 * 1024
    /// A larger page is cancelled while it arrives and requested again with fewer keys.
    package static let receivedPageBytes = 32 * 1024 * 1024
    /// Wait before the next page is requested from another member, when this one is behind the first page's revision.
    package static let behindRetryInterval = TimeSpan.milliseconds(50)
    /// Between two looks at the lock of a store, as in bbolt.
    package static let lockRetryInterval: TimeSpan = .milliseconds(50)
    /// Puts that `make-mirror` has in progress while it copies: enough to hide the round trip.
    package static let mirrorPuts = 64
    /// Time for a member's reply to `doctor`. One that needs longer counts as unreachable.
    package static let doctorTime = TimeSpan.seconds(3)
    /// Time to hash the keys of a member: some GB.
    package static let doctorHashTime = TimeSpan.seconds(60)
    /// Pause between two rounds of `doctor --watch`. A round costs each member a few connections.
    package static let doctorInterval: TimeSpan = .seconds(1)
    /// Keys that `space` reads. It reports the rest as not counted.
    package static let spaceKeys: Int64 = 2_000_000
    /// Up to this many keys, `space` reads all values. Of more, it reads those of every 16th page.
    package static let spaceFullKeys: Int64 = 50_000
    package static let spaceSampledPages = 16
    /// Prefixes that `space` lists. The others share a line.
    package static let spacePrefixes = 10_000
    /// A change of members is tried again for this long while the cluster settles. A leader that has just been elected refuses it for some
    /// seconds.
    package static let membershipPatience = TimeSpan.seconds(30)
    /// How often `member replace` asks how far a learner is.
    package static let learnerInterval = TimeSpan.milliseconds(500)
    /// Replies in a row without the learner after which it counts as removed.
    package static let learnerAbsences = 10
    /// A learner that lacks no more entries than this is level: it gets them with the next messages.
    package static let levelEntries: UInt64 = 1_000
    /// Size of an empty store. No compaction frees that.
    package static let emptyStoreBytes: Int64 = 36 * 1024
  }
}
