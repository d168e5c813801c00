import EtcdBase
import EtcdDisk

// Where the revisions of a restored cluster continue. Members are restored separately, so each must compute the same result.

extension BackupCatalog {
  /// What a restore of `revision` adds to it: the smallest multiple of the standard step that leads well above every timeline. A multiple
  /// stays the same for all members, even if a running cluster writes to the location between their restores.
  package func bump(from revision: Int64) -> Int64 {
    let step: Int64 = Limits.Backup.skippedRevisions
    let distance: Int64 = min(max(0, highestRevision - revision), .max - 2 * step)
    return ((distance + step / 2) / step + 1) * step
  }

  /// The timeline that a member may be meant to join: other members were restored to the same revision and have already started, and this
  /// one has written nothing to their timeline.
  ///
  /// - Parameters:
  ///   - source: the timeline that is being restored.
  ///   - folder: of `BackupChain.folder`, for the member that is being restored.
  package func restoreUnderWay(from source: BackupTimeline, at revision: Int64, for folder: String) -> History?
  {
    let (cluster, member): (String, String) = (parentPath(of: folder), lastPart(of: folder))
    guard
      let last: BackupTimeline = timelines.last(where: {
        source.label == nil || $0.label?.system == source.label?.system
      }),
      let history: History = last.history, history.origin == .restored,
      let branch: History.Ancestor = history.ancestors.first, branch.revision == revision,
      source.label == nil || branch.timeline == source.label?.timeline,
      last.chains.allSatisfy({ $0.cluster == cluster && $0.member != member })
    else { return nil }
    return history
  }
}
