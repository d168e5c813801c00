import EtcdBase
import EtcdEvent
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// The keys and leases under one prefix: their usage, their quota and their compaction revision. Tenants share it with `same-keys-as`.
final class TenantKeys {
  let prefix: Bytes
  let account: TenantLedger.Account
  var quota: Quota = Quota()
  /// The tenant has given up its history before this revision.
  private(set) var compactedRevision: Int64 = 0
  /// A measurement that was requested before this time may have an older compaction revision.
  private var compactedAt: Instant = Instant(nanoseconds: 0)
  private let ledger: TenantLedger
  private let loop: EventLoop
  /// Calls that need a new measurement. They occupy their lanes, which bounds their number.
  private var waiting: [TenantCall] = []
  private var isMeasuring: Bool = false

  init(_ prefix: Bytes, _ ledger: TenantLedger, _ loop: EventLoop) {
    (self.prefix, self.ledger, self.loop) = (prefix, ledger, loop)
    account = TenantLedger.Account(prefix: prefix, leaseTag: NamespaceLeases(tenant: prefix).tag)
  }

  func record(_ usage: TenantLedger.Usage, requestedAt mark: Quota.Mark) {
    let isLatest = quota.record(
      Amount(bytes: usage.bytes, keys: usage.keys, leases: usage.leases), requestedAt: mark)
    if isLatest, mark.time > compactedAt { compactedRevision = usage.compactedRevision }
  }

  func compacted(to revision: Int64) {
    (compactedRevision, compactedAt) = (max(compactedRevision, revision), loop.clock)
  }

  func historyChanged() {
    quota.record(nil, requestedAt: quota.mark(at: loop.clock))
    compactedRevision = 0
  }

  /// Calls `TenantCall.measured` when the usage and the sizes of the call's keys are known. Concurrent calls share one measurement.
  func measure(for call: TenantCall) {
    waiting.removeAll(where: \.hasEnded)
    waiting.append(call)
    measureNext()
  }

  private func measureNext() {
    guard !isMeasuring, !waiting.isEmpty else { return }
    isMeasuring = true
    let ((calls, keys), mark) = (takeBatch(), quota.mark(at: loop.clock))
    ledger.measure([account], keys: keys) { [self] result in
      let sizes: Result<[Key: Int], RPCStatus> = result.flatMap { report in
        guard let usage = report.usages.first ?? nil else { return .failure(Self.notMeasured) }
        record(usage, requestedAt: mark)
        let found = zip(keys, report.valueSizes).compactMap { key, size in size.map { (Key(key), $0) } }
        return .success(Dictionary(found, uniquingKeysWith: min))
      }
      for call in calls where !call.hasEnded { call.measured(sizes) }
      isMeasuring = false
      measureNext()
    }
  }

  /// If even the first call has too many keys, the remaining ones count as new.
  private func takeBatch() -> (calls: [TenantCall], keys: [Bytes]) {
    var keys: [Bytes] = []
    var keyBytes = 0
    let complete = waiting.prefix { call in
      for key in call.demand.footprint?.keys ?? [] {
        keyBytes += key.count
        guard keys.count < Limits.Tenants.measuredKeys, keyBytes <= Limits.Tenants.measuredKeyBytes else {
          return false
        }
        keys.append(key)
      }
      return true
    }
    let calls = Array(waiting.prefix(max(1, complete.count)))
    waiting.removeFirst(calls.count)
    return (calls, keys)
  }

  static let notMeasured: RPCStatus = RPCStatus(
    .unavailable, "etcdproxy: the members are still measuring the tenant's usage")
}
