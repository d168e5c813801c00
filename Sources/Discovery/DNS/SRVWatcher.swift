import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdSettings

/// Looks service records up on its own thread, again each time that they expire. After failures it tries again with
/// growing pauses.
package final class SRVWatcher: Sendable {
  package typealias LookupResult = Result<SRVEndpoints, SRVFailure>
  private let cancellation: Wake = Wake()

  /// - Parameters:
  ///   - look: queries the name servers. May block.
  ///   - longestRetry: shortens the longest pause after a failure.
  ///   - report: called on the watcher's thread after each lookup. After a failure, the records of the last success
  ///     remain in use.
  package init(
    longestRetry: TimeSpan? = nil, look: @escaping @Sendable (inout SRVMemory) -> LookupResult,
    _ report: @escaping @Sendable (LookupResult) -> Void
  ) {
    let cancellation = cancellation
    _ = Thread(name: "srv") {
      var pauses = RetryPauses()
      var memory = SRVMemory()
      while true {
        let result = look(&memory)
        if cancellation.wait(for: .zero) { return }
        report(result)
        var pause = pauses.next(after: result)
        if let longestRetry, (try? result.get()).map({ $0.partialFailure != nil }) ?? true {
          pause = min(pause, max(longestRetry, Limits.Discovery.shortestRecordTime))
        }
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
