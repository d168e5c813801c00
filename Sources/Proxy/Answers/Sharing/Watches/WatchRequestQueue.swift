import EtcdBase
import EtcdWire

/// The requests of one watch stream that wait for earlier ones: clients may rely on replies in the order of their requests.
///
/// A check at a member also holds for the requests that had arrived when it began, so watchers that arrive together share one.
struct WatchRequestQueue {
  /// The state of a stream and its proxy at the start of a check.
  struct Check {
    let arrivedRequests: Int
    let began: Instant
    /// See `SharedWatches.accessLosses`.
    let accessLosses: Int
  }

  private var requests: ArraySlice<WatchRequest> = []
  private(set) var arrived: Int = 0
  /// The number, from 1, of the request that is being processed or checked.
  private var current: Int = 0
  var isProcessing: Bool = false
  /// Deferred work continues with the requests.
  var isDeferred: Bool = false
  /// The last keys that the client was allowed to watch.
  var allowed: (keys: KeyRange, check: Check)?
  /// The last revision that the cluster had not compacted.
  var available: (revision: Int64, check: Check)?

  var count: Int { requests.count }
  var isEmpty: Bool { requests.isEmpty }

  mutating func append(_ request: WatchRequest) {
    requests.append(request)
    arrived += 1
  }

  /// Makes the oldest request the current one. It stays in the queue.
  mutating func beginFirst() -> WatchRequest? {
    current = arrived - requests.count + 1
    return requests.first
  }

  /// Also frees the request's keys.
  mutating func removeFirst() -> WatchRequest {
    let request: WatchRequest = exchange(&requests[requests.startIndex], with: WatchRequest())
    if requests.count == 1 { requests = [] } else { requests.removeFirst() }
    return request
  }

  func isAllowed(_ keys: KeyRange, as next: Check) -> Bool {
    guard let allowed else { return false }
    return allowed.keys == keys && holds(allowed.check, as: next)
  }

  func isAvailable(_ revision: Int64, as next: Check) -> Bool {
    guard let available else { return false }
    return available.revision <= revision && holds(available.check, as: next)
  }

  /// Whether the current request may use an earlier check instead of the next one.
  private func holds(_ check: Check, as next: Check) -> Bool {
    current <= check.arrivedRequests && check.accessLosses == next.accessLosses
      && next.began - check.began < Limits.GRPCProxy.accessCheckInterval
  }
}
