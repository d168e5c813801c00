import EtcdBase
import EtcdMVCC

/// When each user was last restricted, which means that it may have lost its password or a permission. In memory only, and not replicated.
///
/// A mirror that has confirmed a user at an auth revision can rely on that until the user is restricted at a later one. So an answer may
/// be too high, but never too low.
package struct UserRestrictions {
  /// The answer for every name without an entry, whether or not there is such a user.
  private var floor: UInt64
  /// A deleted user keeps its entry.
  private var revisions: [Key: UInt64] = [:]
  private var byteCount: Int = 0

  /// Any user may have been restricted up to this auth revision.
  init(allAt revision: UInt64) { floor = revision }

  /// An upper bound on the auth revision at which this user was last restricted.
  package func revision(of user: String) -> UInt64 { revisions[Key(user)] ?? floor }

  mutating func note(_ user: Key, at revision: UInt64) {
    guard revisions.updateValue(revision, forKey: user) == nil else { return }
    byteCount += user.bytes.count + MemoryLayout<(Key, UInt64)>.stride
    if byteCount > Limits.Auth.restrictionBytes { self = UserRestrictions(allAt: revision) }
  }
}
