import EtcdBase

extension ClusterFacts {
  /// A store that is filling up with old revisions. All members have the same history, so this is one finding for the cluster.
  func missingCompaction() -> Symptom? {
    let all = replies.map(\.facts).filter { $0.store?.isCompactionOverdue == true }
    guard let facts = all.max(by: { $0.appliedIndex < $1.appliedIndex }), let store = facts.store,
      let keys = store.keyCount
    else { return nil }
    let revisions = max(0, facts.revision) - max(0, facts.compactRevision ?? 0)
    let quota = store.quotaBytes.flatMap { $0 > 0 ? $0 : nil } ?? .max
    guard revisions >= Threshold.uncompactedRevisions, revisions / 2 > keys,
      store.inUseBytes >= min(quota / 4, Threshold.uncompactedBytes)
    else { return nil }
    let tenant = all.lazy.compactMap { $0.store?.oldestTenant }.first
    return Symptom(
      .uncompacted(revisions: revisions, bytes: store.inUseBytes, tenant: tenant),
      remedies: [tenant == nil ? spaceRecovery : .compactTenant, .compactAutomatically])
  }
}
