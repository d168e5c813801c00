import EtcdBase

/// One thing that an operator can do. Unlabeled strings are the names of members.
package indirect enum Remedy: Hashable, Sendable {
  case run(RemedyCommand)
  /// One of several alternatives.
  case when(Occasion, Remedy)

  package enum Occasion: Hashable, Sendable {
    case dataIsLost, othersAreLost, majorityLostLogs, noOtherCopy, othersHaveQuorum, diskIsUnreliable,
      startingEmpty
    case keeping([String])
    case clusterIsGone
    case gone(String)
  }

  // Processes and connections
  case bringBack([String])
  case stop([String])
  case restartThisMember
  case readLog(Deployment)
  case startAddedMember(isWitness: Bool)
  case awaitPhase
  case checkReplication
  case checkPeerURLs([String])
  case correctClientURL(String)
  case dropEndpoint
  case chooseCluster
  case fixConnections([String])
  case stopForeignMembers([String])
  case tuneElections
  case awaitLearner
  case addDataMember
  case keepRunning(String)
  case retryAsRoot

  // Configuration
  case renewCertificate(CertificateFacts.Use, file: String)
  case installCertificate(String, urls: [String], file: String?, isPeer: Bool)
  case presentCertificate(to: String, isPeer: Bool)
  case upgrade(isMinor: Bool)
  case upgradeUnsupported
  case finishMigration
  case setFlag(String, value: String, on: [String])

  // The join secret
  case giveSecret(String)
  case openPeerPort, closePeerPort, enableAuthentication, retryWithSecret
  /// These members do not accept the secret as root.
  case retryWithPassword([String])

  // Disks and backups
  case freeDiskSpace
  case fixVolume
  case saveRemovedFiles
  case fasterDisk(isWitness: Bool)
  case speedUpDisks([String])
  case inspectDisk(directory: String)
  case raiseQuota, compactTenant, compactAutomatically, keepMoreHistory
  case fixBackups, awaitBackup, speedUpBackups
  case encryptBackups([String])
  case removeUnencryptedBackups
  case findBackupForUndelete(revision: Int64)

  // Damaged, lost and conflicting data
  case restoreBackup
  case restoreDirectory
  case replaceLater(String, Safety.Hazard?)
  case resolveHistoriesFirst
  case findCorrectCopy
  case overwriteDamagedKeys
  case reportBug
  case readQuarantineNotes([String])
  case chooseHistory
  case readHistoryLog(String)
  case healSplit
  case mountVolumes
  case adoptClusterSettings(String)
  case stopStaleMember(String)
  case restoreSameBackup(String)
  case resetWitness(String)
  case addAgain(String, MemberID)
  case undoForcedCluster(String)
  case startDataMembers
  case useAddedSettings
  case checkDirectories(record: String)
  case finishRestore
  case mountWAL(memberDirectory: String)

  // --force-new-cluster
  /// Without a name, the operator chooses the member.
  case forceNewCluster(String?, lostWrites: UInt64? = nil)
  case forceWithStore, forceWithReadableData, forceFromCopy
  case dropForceFlag
  case rearmForceFlag(marker: String)

  // --join
  case checkJoinName
  case discardOtherCluster
  case replaceRunningCluster
  case readCopy(path: String)
  case addDropped(String, peerURLs: [String], isWitness: Bool)
  case giveUpDropped(size: Int)
  case restoreWithWAL(String)
  case startFormerMembers
  case changeBackupDirectory
  case alignJoinSettings, rename, correctPeerURL, addMachines
}

extension Remedy {
  /// Gives a stopped member new data. `endpoints` are those of the other members; without any, there may be no quorum.
  package static func replace(_ member: String, isWitness: Bool = false, endpoints: [String]) -> Remedy {
    endpoints.isEmpty
      ? .replaceLater(member, nil)
      : .run(.replace(member, argument: member, isServing: false, isWitness: isWitness, endpoints: endpoints))
  }
}
