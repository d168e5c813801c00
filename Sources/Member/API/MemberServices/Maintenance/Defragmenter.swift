import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdTelemetry

/// Defragments the store for clients and for `--auto-defrag-threshold-megabytes`: writes a compact copy beside the running store. Writes go
/// on meanwhile, and later callers wait for the same copy.
package final class Defragmenter {
  private struct Caller {
    let isCancelled: () -> Bool
    let done: (_ problem: String?) -> Void
  }

  private unowned let requests: any ClientRequests
  private unowned let storage: any StoreMaintenance
  private let metrics: Metrics
  private let loop: EventLoop
  private let log: Log
  private var callers: [Caller] = []

  init(_ member: MemberContext, _ requests: any ClientRequests, _ storage: any StoreMaintenance) {
    self.requests = requests
    self.storage = storage
    metrics = member.metrics
    loop = member.loop
    log = member.log.named("etcdserver/api/v3rpc")
  }

  package var isRunning: Bool { metrics.defragmentsUnderWay > 0 }

  /// A compaction comes first, also on disk, or the copy would have space for what it removes: clients defragment all members right after
  /// a compaction. The defragmentation takes place even if its caller gives up meanwhile.
  ///
  /// - Parameter done: gets nil after success. It may be called at once, and is not called once `isCancelled` returns true.
  package func run(
    isCancelled: @escaping () -> Bool = { false }, _ done: @escaping (_ problem: String?) -> Void
  ) {
    if let problem: String = storage.lackOfSpaceForCopy { return done(problem) }
    let caller: Caller = Caller(isCancelled: isCancelled, done: done)
    requests.whenCompacted { [unowned self] in storage.whenDurable { [unowned self] in begin(for: caller) } }
  }

  private func begin(for caller: Caller) {
    callers.removeAll { $0.isCancelled() }
    callers.append(caller)
    let began: Instant = loop.now
    guard storage.beginDefragment({ [unowned self] in finish($0, began: began) }) else { return }
    metrics.defragmentsUnderWay = 1
    log(.notice, "starting to defragment the storage backend...", zap: ZapLine(.info, "starting defragment"))
  }

  private func finish(_ result: Result<Void, BackendError>, began: Instant) {
    metrics.defragmentsUnderWay = 0
    metrics.backendDefragment.observe(loop.now - began)
    var problem: String?
    switch result {
    case .success:
      log(.notice, "finished defragmenting the storage backend", zap: ZapLine(.info, "finished defragment"))
    case .failure(let error):
      log(.error, "failed to defragment the storage backend (\(error))")
      problem = "\(error)"
    }
    for caller in exchange(&callers, with: []) where !caller.isCancelled() { caller.done(problem) }
  }
}
