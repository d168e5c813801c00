extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// After a failed call, the member has this long to report its status: whether it knows a leader.
    package static var statusTimeout: TimeSpan { .milliseconds(500) }
    /// A command that waits without an end says so after this time.
    package static var waitNoticeTime: TimeSpan { .seconds(3) }
    /// Largest reply of the v2 API: a whole tree comes as one.
    package static var v2ReplyBytes: Int { 512 * 1024 * 1024 }
    /// Keys of a range's first page, and of any page. Small ranges come in one page, and no request blocks a member for
    /// long.
    package static var firstPageKeys: Int64 { 1_000 }
    package static var pageKeys: Int64 { 50_000 }
    /// Size that a page should have: the cost of a request does not matter, and it fits in memory.
    package static var pageBytes: Int { 4 * 1024 * 1024 }
    /// A larger page is cancelled while it arrives and requested again with fewer keys.
    package static var receivedPageBytes: Int { 32 * 1024 * 1024 }
    /// Wait before the next page is requested from another member, when this one is behind the first page's revision.
    package static var behindRetryInterval: TimeSpan { .milliseconds(50) }
    /// Between two looks at the lock of a store, as in bbolt.
    package static var lockRetryInterval: TimeSpan { .milliseconds(50) }
    /// Puts that `make-mirror` has in progress while it copies: enough to hide the round trip.
    package static var mirrorPuts: Int { 64 }
    /// Time for a member's reply to `doctor`. One that needs longer counts as unreachable.
    package static var doctorTime: TimeSpan { .seconds(3) }
    /// Time to hash the keys of a member: some GB.
    package static var doctorHashTime: TimeSpan { .seconds(60) }
    /// Pause between two rounds of `doctor --watch`. A round costs each member a few connections.
    package static var doctorInterval: TimeSpan { .seconds(1) }
    /// Keys that `space` reads. It reports the rest as not counted.
    package static var spaceKeys: Int64 { 2_000_000 }
    /// Up to this many keys, `space` reads all values. Of more, it reads those of every 16th page.
    package static var spaceFullKeys: Int64 { 50_000 }
    package static var spaceSampledPages: Int { 16 }
    /// Prefixes that `space` lists. The others share a line.
    package static var spacePrefixes: Int { 10_000 }
    /// A change of members is tried again for this long while the cluster settles. A leader that has just been elected refuses it for some
    /// seconds.
    package static var membershipPatience: TimeSpan { .seconds(30) }
    /// How often `member replace` asks how far a learner is.
    package static var learnerInterval: TimeSpan { .milliseconds(500) }
    /// Replies in a row without the learner after which it counts as removed.
    package static var learnerAbsences: Int { 10 }
    /// A learner that lacks no more entries than this is level: it gets them with the next messages.
    package static var levelEntries: UInt64 { 1_000 }
    /// Plans that `auth apply` makes before it gives up. It needs two, and more only while another client changes users.
    package static var authApplyRounds: Int { 8 }
    /// The pause between attempts of `auth apply --wait`. An election takes about this long.
    package static var authApplyInterval: TimeSpan { .seconds(1) }
    /// Size of an empty store. No compaction frees that.
    package static var emptyStoreBytes: Int64 { 36 * 1024 }
  }
}
