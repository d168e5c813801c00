import Base
import Config
import Diagnosis
import Event
import StateMachine
import Storage
import Telemetry
import Transport
import Wire

extension Member {
  /// What this member says about itself at `/diagnosis`.
  var facts: MemberFacts {
    var facts = MemberFacts()
    facts.name = settings.name
    facts.id = driver.id
    facts.version = etcdVersion
    facts.clusterVersion = stateMachine.membership.version?.text ?? ""
    facts.protocolLevel = Int64(ProtocolLevel.current.number)
    facts.clusterProtocolLevel = Int64(peers.releases.level.number)
    facts.leader = MemberID(driver.leaderID)
    facts.term = driver.term
    facts.committedIndex = driver.committedIndex
    facts.appliedIndex = driver.appliedIndex
    facts.revision = stateMachine.store.currentRevision
    facts.isLearner = driver.isLearner
    facts.leaderChanges = Int64(costs.activity.leaderChanges)
    facts.store = storeFacts
    facts.disk = diskFacts
    facts.alarms = stateMachine.alarms.active().map {
      AlarmFacts($0.alarm == .nospace ? "NOSPACE" : "CORRUPT", of: MemberID($0.memberID))
    }
    facts.residentBytes = Int64(ProcessFacts.memory.resident)
    facts.certificates = certificates?.own ?? []
    facts.clock = TimeSpan(nanoseconds: loop.wallNanoseconds)
    facts.uptime = TimeSpan(nanoseconds: loop.wallNanoseconds - peers.appendStats.startedWall)
    facts.settings = commonSettings
    return facts
  }

  private var storeFacts: StoreFacts {
    var facts = StoreFacts()
    facts.sizeBytes = driver.store.sizeBytes
    facts.inUseBytes = driver.store.sizeInUseBytes
    facts.quotaBytes = settings.quotaBytes ?? 0
    return facts
  }

  /// Of the disk with the store, or of that with the log if it has less space.
  var diskFacts: DiskFacts? {
    guard var space = try? SystemDisk().space(at: driver.directory) else { return nil }
    var facts = DiskFacts()
    facts.directory = settings.dataDirectory
    if let other = try? SystemDisk().space(at: settings.walDirectory), other.free < space.free {
      (space, facts.directory) = (other, settings.walDirectory)
    }
    facts.freeBytes = space.free
    facts.totalBytes = space.total
    facts.syncMedian = housekeeping.syncs.percentile(0.5, of: metrics.syncTimes)
    facts.sync99thPercentile = housekeeping.syncs.percentile(0.99, of: metrics.syncTimes)
    return facts
  }

  /// The settings that should be equal in all members. Where they differ, the cluster behaves differently with each leader.
  private var commonSettings: [String: String] {
    let flags = [
      "heartbeat-interval", "election-timeout", "pre-vote", "strict-reconfig-check", "max-request-bytes",
      "max-txn-ops", "auto-compaction-mode", "auto-compaction-retention", "enable-v2",
      "experimental-enable-lease-checkpoint",
    ]
    var values = Dictionary(uniqueKeysWithValues: flags.map { ($0, settings.text(ofFlag: $0)) })
    // 0 means the default, which another member may have written out.
    values["quota-backend-bytes"] = "\(settings.quotaBytes ?? -1)"
    // The other words name files, which may differ.
    values["auth-token"] = settings.authToken.split(separator: ",").first.map(String.init) ?? ""
    return values
  }
}
