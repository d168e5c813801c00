import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdRecovery
import EtcdStateMachine

/// Everything on which a `StartPlan` depends. The defaults describe an empty directory.
package struct StartFacts {
  package let settings: Settings
  let directory: DataDirectory
  /// Nil in the first stage of a process.
  package let handover: Handover?
  /// This process stands in for a proxy during its upgrade.
  package var isBridge: Bool = false

  package var use: DataDirectory.Use = .nothing
  /// Why `use` is unknown.
  package var useProblem: String?
  package var wasReadOnlyProxy: Bool = false
  package var wasWritableProxy: Bool = false

  package var hasWAL: Bool = false
  /// A WAL, a store or a note of damage.
  package var hasData: Bool = false
  /// Why the WAL and the store do not belong together.
  package var mismatch: String?
  /// Why a directory without a WAL is not empty.
  package var remains: String?
  /// As noted by an earlier start.
  package var damage: Damage?
  /// Another member could send its copy.
  package var hasRepairSource: Bool = false
  package var hasForceMarker: Bool = false
  package var hasUnfinishedForce: Bool = false
  package var hasCommittedRestore: Bool = false
  /// The data was restored, and has not yet run as a cluster.
  package var needsRestoreCheck: Bool = false
  /// The content of the history file; nil if it is missing or damaged.
  package var historyFile: JSONValue?
  /// The content of its copy beside the WAL; nil unless the original is missing.
  package var orphanedHistoryFile: JSONValue?

  /// The content of `member/join`, which is empty if the file is missing or unreadable.
  package var record: JoinRecord = JoinRecord()
  /// Why the file is unreadable.
  package var recordProblem: String?
  /// The record describes the data beside it. Somebody may have moved another store and WAL into the directory.
  package var isRecordOfData: Bool = false
  /// `etcdctl cluster restore` has installed the record together with the data.
  package var isRecordOfRestore: Bool = false

  package init(_ settings: Settings, _ directory: DataDirectory, after handover: Handover?) {
    self.settings = settings
    self.directory = directory
    self.handover = handover
  }

  /// The record with which the lobby begins.
  package var validRecord: JoinRecord {
    let isValid = needsRestoreCheck ? isRecordOfRestore : isRecordOfData || !hasData
    return isValid ? record : JoinRecord()
  }

  /// The members with the peer URLs at which the lobby has found them.
  package func locate(_ members: [MemberRecord]) -> [MemberRecord] {
    guard settings.join.isOn else { return members }
    let routes = handover?.routes ?? PeerRoutes()
    return members.map { recorded in
      var member = recorded
      member.peerURLs = routes.urls(of: member.id, recorded: member.peerURLs) ?? member.peerURLs
      return member
    }
  }

  /// The membership with which the lobby has let this member start.
  package var assignment: InitialMembership? {
    record.membership?.seats.contains { $0.id == record.id } == true ? record.membership : nil
  }
}
