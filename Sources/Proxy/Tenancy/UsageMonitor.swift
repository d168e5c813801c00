import EtcdBase
import EtcdEvent
import EtcdUpstream
import EtcdWire

/// Has a member measure all tenants every second. This is how a proxy learns of writes and compactions through other proxies.
final class UsageMonitor {
  let ledger: TenantLedger
  var keySpaces: [TenantKeys] = [] { didSet { backoff.reset() } }
  /// Those of the whole store.
  private(set) var revisions: (current: Int64, compacted: Int64) = (0, 0)
  /// Why the last measurement has failed; nil if it has not.
  private(set) var problem: RPCStatus?
  private let loop: EventLoop
  private let log: Log
  private var isMeasuring: Bool = false
  private var backoff: Backoff = Backoff()

  init(_ ledger: TenantLedger, _ loop: EventLoop, log: Log) {
    (self.ledger, self.loop, self.log) = (ledger, loop, log)
  }

  var isCurrent: Bool { keySpaces.allSatisfy { $0.quota.isCurrent(at: loop.now) } }

  func measure() {
    guard !backoff.isPausing(at: loop.now), !exchange(&isMeasuring, with: true) else { return }
    let now = loop.clock
    let asked = keySpaces.map { (keys: $0, mark: $0.quota.mark(at: now)) }
    ledger.measure(keySpaces.map(\.account), keys: []) { [self] result in
      isMeasuring = false
      switch result {
      case .failure(let status):
        let lacksVoter = [.notSupportedForLearner, .notSupportedForWitness].contains(status)
        backoff.failed(at: now, isRefusal: status.code == .failedPrecondition && !lacksVoter)
        guard exchange(&problem, with: status) != status else { return }
        log(
          .warning,
          "the usage of tenants cannot be measured, so writes that a quota limits may fail: \(status.message)")
      case .success(let report):
        backoff.reset()
        if problem.take() != nil { log(.notice, "the usage of tenants is measured again") }
        revisions = (report.revision, report.compactedRevision)
        for case (let (keys, mark), let usage?) in zip(asked, report.usages) {
          keys.record(usage, requestedAt: mark)
        }
      }
    }
  }
}
