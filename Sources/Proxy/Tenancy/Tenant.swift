import EtcdBase
import EtcdPolicy
import EtcdWire

/// One entry of the tenants file, and its state in this proxy. A reload keeps it unless its prefix or its readonly mode changes.
final class Tenant {
  struct Counters {
    var requests: Int = 0
    var costBytes: Int = 0
    var delayed: Int = 0
    var overQuota: Int = 0
    var overloaded: Int = 0
  }

  private(set) var entry: TenantsFile.Entry
  let keys: TenantKeys
  private(set) lazy var rules: NamespaceRules = NamespaceRules(
    tenant: keys.prefix, forbidsWrites: entry.isReadOnly)
  var counters: Counters = Counters()
  private(set) var watchCount: Int = 0
  var share: Budget.Share = Budget.Share()
  /// Its calls that are queued or have a seat.
  var scheduledCount: Int = 0 {
    didSet { scheduler.activeWeight += (scheduledCount.signum() - oldValue.signum()) * share.weight }
  }
  private let scheduler: Scheduler
  private let lanes: (points: TenantLane, scans: TenantLane, writes: TenantLane)

  init(_ entry: TenantsFile.Entry, _ keys: TenantKeys, _ scheduler: Scheduler) {
    (self.entry, self.keys, self.scheduler) = (entry, keys, scheduler)
    lanes = (TenantLane(scheduler), TenantLane(scheduler), TenantLane(scheduler))
  }

  func applyLimits(of new: TenantsFile.Entry) {
    (entry, keys.quota.limit, lanes.writes.rate.perSecond) = (new, new.quota, new.writeBytesPerSecond)
    scheduler.activeWeight += scheduledCount.signum() * (new.weight - exchange(&share.weight, with: new.weight))
    lanes.writes.wake()
  }

  func lane(_ kind: TenantLane.Kind) -> TenantLane {
    switch kind {
    case .points: lanes.points
    case .scans: lanes.scans
    case .writes: lanes.writes
    }
  }

  var queuedCount: Int { lanes.points.queuedCount + lanes.scans.queuedCount + lanes.writes.queuedCount }

  func addWatch() throws(RPCStatus) {
    guard entry.maxWatches == 0 || watchCount < entry.maxWatches else {
      throw refuse("watches", used: watchCount, limit: entry.maxWatches, wanted: 1)
    }
    watchCount += 1
  }

  func removeWatches(_ count: Int) { watchCount -= count }

  /// Counts a request that exceeds a quota, and returns its error.
  func refuse(_ resource: String, used: Int, limit: Int, wanted: Int) -> RPCStatus {
    counters.overQuota += 1
    return RPCStatus(
      .resourceExhausted,
      "etcdproxy: tenant quota exceeded: \(entry.name) uses \(used) of \(limit) \(resource) (max-\(resource)), and the request needs \(wanted) more"
    )
  }

  /// Counts a request that cannot wait, and returns its error. Clients retry after this code.
  func refuseForOverload() -> RPCStatus {
    counters.overloaded += 1
    return RPCStatus(
      .unavailable,
      "\(RPCStatus.tooManyRequests.message): the tenant \(entry.name) exceeds its share or its write rate")
  }
}

/// A certificate name or a user that belongs to a tenant.
final class TenantUser {
  let name: String
  let tenant: Tenant
  /// A reload has removed the user, or changed what it may access.
  var isOutdated: Bool = false

  init(_ name: String, _ tenant: Tenant) { (self.name, self.tenant) = (name, tenant) }
}
