import EtcdBase

extension ConfigReader {
  /// Refuses the flags that contradict `--witness`, and gives a witness its small log.
  mutating func checkWitness() throws(ConfigFailure) {
    if settings.leaderPriority < 0 { throw .verifying("--leader-priority must not be negative") }
    guard settings.isWitness else { return }
    let conflicts: [(isSet: Bool, flag: String, reason: String)] = [
      (
        settings.origins["leader-priority"] != nil && settings.leaderPriority > 0, "leader-priority",
        "never leads"
      ),
      (settings.forceNewCluster, "force-new-cluster", "has no keys to go on with"),
      (!settings.backup.target.isEmpty, "backup-dir", "has no keys to back up"),
      (!settings.walDirectory.isEmpty, "wal-dir", "keeps its log in --data-dir"),
      (settings.proxy != "off", "proxy", "is a member"),
    ]
    if let conflict = conflicts.first(where: \.isSet) {
      throw .verifying("--witness cannot be used with --\(conflict.flag): a witness \(conflict.reason)")
    }
    // Clients and proxies that follow the list of members must not find it.
    settings.advertiseClientURLs = []
    settings.discoveryFallback = "exit"
    (settings.enableV2, settings.servesDiscovery, settings.initialCorruptCheck) = (false, false, false)
    (settings.snapshotCount, settings.snapshotCatchUpEntries) = (Limits.Witness.snapshotCount, 0)
    (settings.maxWALs, settings.maxSnapshots) = (Limits.Witness.keptFiles, Limits.Witness.keptFiles)
  }
}
