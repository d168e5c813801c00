import EtcdBase

extension Store {
  /// Whether the `count` keys that a revision has deleted from a range appear to exist again.
  ///
  /// The range must have as many keys as before. Unless the revision is compacted, the first deleted keys must also be among them.
  package func isRefilled(_ range: KeyRange, with count: Int64, deletedAt revision: Int64) -> Bool {
    guard revision > 0, revision < currentRevision, index.countLive(range) >= count else { return false }
    guard revision > compactRevision else { return true }
    var (found, isMissing) = (0, false)
    _ = index.forEach(range, at: revision - 1, keyBudget: Limits.Events.comparedKeys) { deleted in
      (found, isMissing) = (found + 1, index.current(deleted.key) == nil)
      return !isMissing
    }
    return found > 0 && !isMissing
  }
}
