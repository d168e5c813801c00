import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdPlatform

/// Looks service records up on its own thread, again each time that they expire. After failures it tries again with
/// growing pauses.
package final class SRVWatcher: Sendable {
  package typealias LookupResult = Result<SRVEndpoints, SRVFailure>
  private let cancellation: Wake = Wake()

  /// - Parameters:
  ///   - look: queries the name servers. May block.
  ///   - report: called on the watcher's thread after each lookup. After a failure, the records of the last success
  ///     remain in use.
  package init(
    look: @escaping @Sendable () -> LookupResult, _ report: @escaping @Sendable (LookupResult) -> Void
  ) {
    let cancellation = cancellation
    _ = Thread(name: "srv") {
      var pauses = RetryPauses()
      while true {
        let result = look()
        if cancellation.wait(for: .zero) { return }
        report(result)
        let pause = pauses.next(after: result)
        if cancellation.wait(for: pause) { return }
      }
    }
  }

  /// Stops the thread. A report that is already running still completes.
  deinit { cancellation.signal() }
}

/// Computes the pause before the next lookup.
struct RetryPauses {
  private var backoff: Backoff = Backoff(
    from: Limits.Discovery.shortestRecordTime, upTo: Limits.Discovery.failedRecordTime)

  mutating func next(after result: SRVWatcher.LookupResult) -> TimeSpan {
    switch result {
    case .success(let found):
      backoff.reset()
      return found.timeToLive
    case .failure: return backoff.next()
    }
  }
}
