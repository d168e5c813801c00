import EtcdBase

/// Chooses the endpoint for the next call, and the time to reconnect failed ones. Pure: no socket, no clock.
///
/// All endpoints are connected at once, and calls go to the ready ones in turn. As etcd 3.4: clientv3/balancer. The waits between
/// attempts are grpc's: 1 s, growing by a factor of 1.6 up to 2 min, varied by up to 20 %.
package struct EndpointRing: Sendable {
  private enum State: Equatable {
    case idle, connecting, ready
    case waiting(until: Instant)
  }
  private struct Place {
    var state = State.idle
    /// Failures since the last success.
    var failures = 0
    /// Nil unless it waits for its next attempt.
    var retryAt: Instant? { if case .waiting(let until) = state { until } else { nil } }
  }

  private var places: [Place]
  /// The endpoint of the last call.
  private var last: Int = -1
  private let longestWaitSeconds: Double

  package init(count: Int, longestWaitSeconds: Double = Limits.Client.backoffSeconds) {
    places = [Place](repeating: Place(), count: count)
    self.longestWaitSeconds = longestWaitSeconds
  }

  package var hasReady: Bool { places.contains { $0.state == .ready } }
  /// Every endpoint has failed and none is being tried.
  package var hasFailed: Bool { places.allSatisfy { $0.retryAt != nil } }

  /// The ready endpoint for the next call.
  package mutating func next() -> Int? {
    let isReady: (Place) -> Bool = { $0.state == .ready }
    guard let index = places[(last + 1)...].firstIndex(where: isReady) ?? places.firstIndex(where: isReady)
    else { return nil }
    last = index
    return index
  }

  /// The endpoints to connect now. Marks them as connecting.
  package mutating func takeDue(at now: Instant) -> [Int] {
    let due: [Int] = places.indices.filter { index in
      places[index].retryAt.map { $0 <= now } ?? (places[index].state == .idle)
    }
    for index in due { places[index].state = .connecting }
    return due
  }

  /// When `takeDue` will return endpoints again; nil if only an event can cause that.
  package var nextDeadline: Instant? { places.compactMap(\.retryAt).min() }

  package mutating func append() { places.append(Place()) }

  /// Later endpoints move up by one.
  package mutating func remove(_ index: Int) {
    places.remove(at: index)
    last = -1
  }

  package mutating func connected(_ index: Int) { places[index] = Place(state: .ready) }

  /// A ready connection ended: reconnect at once.
  package mutating func disconnected(_ index: Int) {
    places[index].state = .idle
  }

  /// The cause of the failures may be gone: reconnect at once.
  package mutating func endWaits() {
    for index in places.indices where places[index].retryAt != nil { places[index] = Place() }
  }

  /// An attempt failed. The next one follows after a wait, which `random` varies so that many clients do not reconnect together.
  package mutating func failed(_ index: Int, at now: Instant, _ random: inout SeededRandom) {
    var seconds: Double = 1
    for _ in 0..<min(places[index].failures, 16) { seconds *= 1.6 }
    seconds = min(seconds, longestWaitSeconds)
    let factor = 0.8 + 0.4 * Double(random.below(1_000)) / 1_000
    places[index].failures += 1
    places[index].state = .waiting(
      until: now + TimeSpan(nanoseconds: Int64(seconds * factor * 1_000_000_000)))
  }
}
