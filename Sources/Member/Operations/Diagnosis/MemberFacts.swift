import EtcdBase

/// The JSON of `/diagnosis`: a member's status, and the details that only root may read. Nil means unknown, as most is for Go etcd.
@dynamicMemberLookup
package struct MemberFacts: Hashable, Sendable {
  package var status: MemberStatus = MemberStatus()
  /// The version that the cluster agreed on.
  package var clusterVersion = ""
  package var revision: Int64 = 0
  package var compactRevision: Int64?
  /// Only on a leader: the members that need its store, and have no disk space for it.
  package var refusedTransfers: [RefusedTransfer] = []
  /// Only on a leader with the join secret: the members that did not prove the secret when it last asked them.
  package var unprovenMembers: [UnprovenMember]?
  /// Within the last hour, or since the start of the process if that is later.
  package var leaderChanges: Int64?

  /// Nil for a witness.
  package var store: StoreFacts?
  package var disk: DiskFacts?
  package var alarms: [AlarmFacts] = []
  package var repair: RepairFacts?
  /// What differed between the members at the last comparison, where nobody can mend it. Nil if nothing did.
  package var difference: String?
  /// The members that it refuses because they hold another history.
  package var conflicts: [Finding] = []
  /// What automatic membership is waiting for. Nil without `--join`.
  package var joinPlan: [Finding]?
  /// The notes of the replaced copies that it keeps.
  package var quarantine: [String] = []
  /// `--backup-dir`. Nil without backups.
  package var backupTarget: String?
  /// Nil without backups.
  package var backup: BackupFacts?
  package var isAuthEnabled: Bool?
  package var residentBytes: Int64?
  package var certificates: [CertificateFacts] = []

  /// Nil for Go etcd.
  package var deployment: Deployment?
  package var uptime: TimeSpan?
  /// The settings that should be equal in all members: flag and value.
  package var settings: [String: String] = [:]

  package init() {}

  var lacksSpace: Bool { status.impairment == .lowSpace || status.impairment == .diskFull }

  var hasSlowDisk: Bool {
    let heartbeat =
      settings["heartbeat-interval"].flatMap { Int64($0) } ?? Threshold.defaultHeartbeatMilliseconds
    let election = settings["election-timeout"].flatMap { Int64($0) } ?? 0
    guard let disk else { return false }
    return disk.slowestSyncs.nanoseconds / 1_000_000 > max(heartbeat, election / Threshold.slowSyncsPerElection)
  }

  package subscript<Value>(dynamicMember path: WritableKeyPath<MemberStatus, Value>) -> Value {
    get { status[keyPath: path] }
    set { status[keyPath: path] = newValue }
  }
}

/// The store of keys.
package struct StoreFacts: Hashable, Sendable {
  /// The size of the file, and what of it holds data.
  package var sizeBytes: Int64 = 0
  package var inUseBytes: Int64 = 0
  /// 0: no quota. Nil: unknown.
  package var quotaBytes: Int64?
  package var keyCount: Int64?
  /// Automatic compaction is off, and the store has not been compacted for a long time, or ever.
  package var isCompactionOverdue: Bool?
  /// The quoted prefix of the tenant that needs the oldest history. Only while a compaction is overdue.
  package var oldestTenant: String?
  package init() {}
}

/// The disk with the data directory.
package struct DiskFacts: Hashable, Sendable {
  package var directory = ""
  package var freeBytes: Int64 = 0
  package var totalBytes: Int64 = 0
  /// How long the recent syncs of the write-ahead log took. Nil: there were none.
  package var syncMedian: TimeSpan?
  package var sync99thPercentile: TimeSpan?
  /// Of the last few seconds alone.
  package var newestSyncMedian: TimeSpan?
  package init() {}

  var slowestSyncs: TimeSpan { max(sync99thPercentile ?? .zero, newestSyncMedian ?? .zero) }
  var isFull: Bool { totalBytes > 0 && freeBytes < Threshold.diskReserve }
}

/// The last time that a member repaired its data.
package struct RepairFacts: Hashable, Sendable {
  /// Of all repairs of this data directory.
  package var count: Int64 = 0
  /// Time since 1970.
  package var time: TimeSpan = .zero
  package var reason: String = ""
  /// Where the damage was. Empty if the copy was intact, and differed from the majority.
  package var directory: String = ""
  /// The member that sent its state. Empty if none was needed.
  package var source: String = ""
  package init() {}
}

/// A state transfer that its receiver has refused for lack of disk space.
package struct RefusedTransfer: Hashable, Sendable {
  package var member: MemberID = .none
  /// As the receiver has stated it.
  package var reason: String = ""
  package init() {}
  package init(by member: MemberID, _ reason: String) { (self.member, self.reason) = (member, reason) }
}

/// A member that has not proved the join secret to the leader.
package struct UnprovenMember: Hashable, Sendable {
  package enum Reason: String, Sendable, JSONConvertible {
    /// It runs without the secret, with peer certificates of its own, or with a release that has no such proof.
    case noSecret
    case otherSecret
    case unreachable

    /// What follows the member's name in a sentence.
    package var text: String {
      switch self {
      case .noSecret: "runs without the secret, or runs 0.6.0 or Go etcd"
      case .otherSecret: "has another secret"
      case .unreachable: "is unreachable"
      }
    }
  }

  package var id: MemberID = .none
  package var reason: Reason = .unreachable
  package init() {}
  package init(_ id: MemberID, _ reason: Reason) {
    self.id = id
    self.reason = reason
  }
}

package struct AlarmFacts: Hashable, Sendable {
  /// `NOSPACE` or `CORRUPT`.
  package var kind = ""
  /// The member that raised it. None: nobody knows which member is wrong.
  package var member = MemberID.none
  package init() {}
  package init(_ kind: String, of member: MemberID) {
    self.kind = kind
    self.member = member
  }
}

extension MemberFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    let own: [JSONField<Self>] = [
      JSONField("clusterVersion", \.clusterVersion), JSONField("revision", \.revision),
      JSONField("leaderChanges", \.leaderChanges), JSONField("store", \.store), JSONField("disk", \.disk),
      JSONField("alarms", \.alarms), JSONField("residentBytes", \.residentBytes),
      JSONField("certificates", \.certificates), JSONField("uptimeSeconds", \.uptime),
      JSONField("settings", \.settings),
      JSONField("repair", \.repair),
      JSONField("refusedTransfers", \.refusedTransfers), JSONField("difference", \.difference),
      JSONField("isAuthEnabled", \.isAuthEnabled), JSONField("compactRevision", \.compactRevision),
      JSONField("backupTarget", \.backupTarget), JSONField("conflicts", \.conflicts),
      JSONField("quarantine", \.quarantine), JSONField("backup", \.backup), JSONField("joinPlan", \.joinPlan),
      JSONField("deployment", \.deployment), JSONField("unprovenMembers", \.unprovenMembers),
    ]
    return MemberStatus.fields.map { JSONField($0, in: \.status) } + own
  }
}

extension StoreFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("sizeBytes", \.sizeBytes), JSONField("inUseBytes", \.inUseBytes),
      JSONField("quotaBytes", \.quotaBytes), JSONField("keyCount", \.keyCount),
      JSONField("isCompactionOverdue", \.isCompactionOverdue), JSONField("oldestTenant", \.oldestTenant),
    ]
  }
}

extension DiskFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("directory", \.directory), JSONField("freeBytes", \.freeBytes),
      JSONField("totalBytes", \.totalBytes), JSONField("syncMedianSeconds", \.syncMedian),
      JSONField("sync99thPercentileSeconds", \.sync99thPercentile),
      JSONField("newestSyncMedianSeconds", \.newestSyncMedian),
    ]
  }
}

extension RepairFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("count", \.count), JSONField("timeSeconds", \.time), JSONField("reason", \.reason),
      JSONField("directory", \.directory), JSONField("source", \.source),
    ]
  }
}

extension RefusedTransfer: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [JSONField("member", \.member), JSONField("reason", \.reason)]
  }
}

extension UnprovenMember: JSONRecord {
  package static var fields: [JSONField<Self>] { [JSONField("id", \.id), JSONField("reason", \.reason)] }
}

extension AlarmFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [JSONField("kind", \.kind), JSONField("member", \.member)]
  }
}
