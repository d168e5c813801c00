import EtcdBase

extension Limits.Auth {
  /// Simple tokens remembered, two for each authentication. When the table is full, the user with the most tokens loses the one
  /// that was used least recently.
  package static var simpleTokens: Int { Aging.room(128, of: 100_000) }
  /// Simple tokens checked per second for expiry. An expired token is refused in any case.
  package static var tokensPerSweep: Int { 1_000 }
  /// Longest signed token that is read. With the largest keys one has about a thousand bytes.
  package static var webTokenBytes: Int { 8_192 }
  /// Signed tokens whose signature is remembered as good until they expire. They are evicted like simple tokens.
  package static var verifiedTokens: Int { Aging.room(4, of: 4_096) }
  /// Size of `UserRestrictions`, enough for about 25,000 users. Beyond it, all users count as restricted once, and mirrors confirm them again.
  static var restrictionBytes: Int { Aging.room(64, of: 1 << 20) }
}

extension Limits.Compaction {
  /// Hashes of compactions that a member keeps for comparisons, as many as etcd 3.5.
  static var hashes: Int { 10 }
}

extension Limits.Repair {
  /// Digests that a member keeps for the others, which may be that many compactions behind.
  static var digests: Int { 100 }
}

extension Limits.Store {
  /// Share of the quota in use below which a member clears its own NOSPACE alarm.
  static var quotaAlarmEndPercent: Int64 { 90 }
  /// Rows that a HashKV request hashes per turn of the loop: about half a millisecond.
  package static var hashedRowsPerTurn: Int { 2_000 }
}
