import EtcdBase

/// What a check has found. Strings are names, paths, URLs, or errors as their source has reported them.
package enum Condition: Hashable, Sendable {
  /// Members that have the same value of something.
  package struct Group: Hashable, Sendable {
    var value: String
    var names: [String]
  }

  // Availability
  case noQuorum(replying: Int, voters: Int, quorum: Int)
  case down(errors: [String], isWitness: Bool)
  case obstructed(error: String)
  case neverStarted(peerURLs: [String], isLearner: Bool)
  case notServing(MemberStatus.Phase, age: TimeSpan?, activity: String?, TransferProgress?, isLearner: Bool)
  case impaired(Impairment)
  case noLeader(peerErrors: [String])
  case frequentElections(count: Int64)
  case stuck
  case lagging(entries: UInt64)
  case laggingLearner(entries: UInt64)
  case readyLearner

  // Connections
  case brokenLinks([[String]])
  case unreachableFromPeer(error: String)
  case rejectedPeerCertificate(error: String)
  case closedClientURL(String, error: String)
  case unknownEndpoint(String, error: String)
  case foreignEndpoint(String, evidence: String)
  case noEndpoint(error: String)

  // Witness
  case uselessWitness(String, dataMember: String)
  case reliesOnWitness(String, insteadOf: [String], copies: Int)
  case blockedElection(witness: String, candidates: [String], missing: [String])

  // Data
  case noSpaceAlarm
  case corruptAlarm(isStoreDamaged: Bool)
  case damagedStore
  case oddHash(revision: Int64)
  case differentHashes([Group], revision: Int64)
  case split([Group], revision: Int64)
  case differentDigests(report: String)
  case differentHistories([Group])
  case repaired(RepairFacts)
  case quarantine(copies: Int)
  case deletion(ClusterEvent)

  // Disks
  case nearQuota(percent: Int64, quotaBytes: Int64)
  case uncompacted(revisions: Int64, bytes: Int64, tenant: String?)
  case trimmedHistory(ClusterEvent)
  case fragmented(unusedBytes: Int64, sizeBytes: Int64)
  case lowDiskSpace(directories: [String], freeBytes: Int64, SpaceNeed, isFull: Bool)
  case slowDisk(slowest: TimeSpan, isWitness: Bool)
  /// Another member has a faster disk.
  case slowLeader(slowest: TimeSpan)
  case refusedTransfer(reason: String)

  // Backups
  case failingBackups(error: String, restorable: TimeSpan?)
  case noBackup(target: String)
  case unencryptedBackups(target: String, folders: [String])
  case lateBackups(target: String, minutes: Int, restorable: TimeSpan, isStale: Bool)

  // Configuration
  case expiringCertificate(CertificateFacts, nowSeconds: Int64)
  case wrongClock(by: TimeSpan, isAhead: Bool)
  case differentClocks(ahead: String, behind: String, by: TimeSpan)
  case differentVersions([Group], isMinor: Bool)
  case unsupportedRelease
  case go37BelowItsVersion([String], clusterVersion: String)
  case differentSetting(flag: String, [Group])
  case unchecked(check: String, members: [String], error: String)

  // The join secret
  case openPeerPort(obstacles: [String])
  case heldPeerPort
  case outsidePeerPort(UnprovenMember.Reason)
  case noAuthentication

  case history(HistoryCondition)
  case join(JoinCondition)
  /// Rendered by the member that has found it, which may run another release.
  case reported(Finding)

  package enum SpaceNeed: Hashable, Sendable {
    case wal, witness
    case storeCopy(bytes: Int64)
  }
}

extension Condition {
  var classification: (severity: Finding.Severity, subject: Finding.Subject) {
    switch self {
    case .noQuorum: (.problem, .quorum)
    case .down, .obstructed, .rejectedPeerCertificate, .closedClientURL, .noEndpoint: (.problem, .reachability)
    case .neverStarted(_, let isLearner), .notServing(_, _, _, _, let isLearner):
      (isLearner ? .warning : .problem, .reachability)
    case .brokenLinks, .unreachableFromPeer, .unknownEndpoint, .impaired(.fewPeers): (.warning, .reachability)
    case .impaired, .damagedStore, .refusedTransfer: (.problem, .disk)
    case .noLeader: (.problem, .leader)
    case .frequentElections: (.warning, .leader)
    case .stuck: (.problem, .lag)
    case .lagging: (.warning, .lag)
    case .laggingLearner: (.warning, .learner)
    case .readyLearner: (.note, .learner)
    case .foreignEndpoint, .differentHistories, .history: (.problem, .history)
    case .uselessWitness: (.warning, .witness)
    case .reliesOnWitness, .blockedElection: (.problem, .witness)
    case .noSpaceAlarm, .corruptAlarm: (.problem, .alarm)
    case .oddHash, .differentHashes, .split: (.problem, .hash)
    case .differentDigests: (.warning, .hash)
    case .repaired: (.warning, .repair)
    case .quarantine: (.note, .repair)
    case .deletion: (.note, .deletion)
    case .nearQuota, .uncompacted: (.warning, .quota)
    case .trimmedHistory: (.note, .quota)
    case .fragmented: (.note, .fragmentation)
    case .lowDiskSpace(_, _, _, let isFull): (isFull ? .problem : .warning, .disk)
    case .slowDisk(_, let isWitness): (isWitness ? .note : .warning, .disk)
    case .slowLeader: (.warning, .disk)
    case .noBackup, .unencryptedBackups: (.warning, .backup)
    case .failingBackups: (.problem, .backup)
    case .lateBackups(_, _, _, let isStale): (isStale ? .problem : .warning, .backup)
    case .expiringCertificate(let certificate, let now):
      (certificate.urgency(at: now) ?? .month >= .day ? .problem : .warning, .certificate)
    case .wrongClock, .differentClocks: (.warning, .clock)
    case .differentVersions(_, let isMinor): (isMinor ? .warning : .note, .version)
    case .unsupportedRelease, .go37BelowItsVersion: (.warning, .version)
    case .differentSetting: (.warning, .settings)
    case .unchecked: (.warning, .unchecked)
    case .openPeerPort, .noAuthentication: (.warning, .security)
    case .heldPeerPort: (.note, .security)
    case .outsidePeerPort: (.problem, .security)
    case .join(let condition): condition.classification
    case .reported(let finding): (finding.severity, finding.subject)
    }
  }

  /// One condition that describes two members, with the worse of their figures. Nil if each needs its own finding. Conditions about
  /// histories and repairs always do, because their remedies could split the cluster if they were applied to several members.
  func combined(with other: Condition) -> Condition? {
    guard classification == other.classification else { return nil }
    switch (self, other) {
    case (.down(let a, false), .down(let b, false)):
      return .down(errors: (a + b).withoutDuplicates, isWitness: false)
    case (.noLeader(let a), .noLeader(let b)): return .noLeader(peerErrors: (a + b).withoutDuplicates)
    case (.lagging(let a), .lagging(let b)): return .lagging(entries: max(a, b))
    case (.slowDisk(let a, false), .slowDisk(let b, false)):
      return .slowDisk(slowest: max(a, b), isWitness: false)
    case (.nearQuota(let a, let quota), .nearQuota(let b, let otherQuota)) where quota == otherQuota:
      return a > b ? self : other
    case (.fragmented(let a, _), .fragmented(let b, _)): return a > b ? self : other
    case (
      .lowDiskSpace(let a, let free, let need, let isFull),
      .lowDiskSpace(let b, let otherFree, let otherNeed, _)
    )
    where need != .witness && otherNeed != .witness:
      return .lowDiskSpace(
        directories: (a + b).withoutDuplicates, freeBytes: min(free, otherFree),
        free < otherFree ? need : otherNeed, isFull: isFull)
    case (.expiringCertificate(let a, _), .expiringCertificate(let b, _)):
      return (a.use, a.subject, a.end) == (b.use, b.subject, b.end) ? self : nil
    case (.failingBackups(let error, let a), .failingBackups(let otherError, let b)) where error == otherError:
      return (a ?? .zero) > (b ?? .zero) ? self : other
    case (.lateBackups(let target, let a, _, _), .lateBackups(let otherTarget, let b, _, _))
    where target == otherTarget: return a > b ? self : other
    case (.impaired, _), (.stuck, _), (.noSpaceAlarm, _), (.unsupportedRelease, _), (.noBackup, _),
      (.readyLearner, _), (.obstructed, _), (.unencryptedBackups, _):
      return self == other ? self : nil
    default: return nil
    }
  }
}

extension Array where Element: Hashable {
  package var withoutDuplicates: [Element] {
    var seen: Set<Element> = []
    return filter { seen.insert($0).inserted }
  }
}
