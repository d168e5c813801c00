import Base

/// Chooses the endpoint for the next call, and the time to reconnect failed ones. Pure: no socket, no clock.
///
/// All endpoints are connected at once, and calls go to the ready ones, by `EndpointPreference`. As etcd 3.4: clientv3/balancer. The waits between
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
    var isServing: Bool = true
    var facts = EndpointPreference.Facts()
  }

  private var places: [Place]
  private var preference: EndpointPreference

  /// Waits between attempts: the first one, and the longest.
  private let firstWaitSeconds: Double
  private let longestWaitSeconds: Double

  package init(
    count: Int, firstWaitSeconds: Double = 1, longestWaitSeconds: Double = Limits.Client.backoffSeconds,
    preference: EndpointPreference = EndpointPreference()
  ) {
    places = [Place](repeating: Place(), count: count)
    self.preference = preference
    self.firstWaitSeconds = firstWaitSeconds
    self.longestWaitSeconds = longestWaitSeconds
  }

  package var count: Int { places.count }
  package var hasReady: Bool { places.contains { $0.state == .ready } }
  /// Every endpoint has failed and none is being tried.
  package var hasFailed: Bool {
    places.allSatisfy {
      if case .waiting = $0.state { return true }
      return false
    }
  }

  /// Replaces the list of endpoints. `former` holds each one's old index, nil for a new endpoint.
  package mutating func replace(by former: [Int?]) {
    places = former.map { $0.map { places[$0] } ?? Place() }
  }

  package var hasServing: Bool { places.contains { $0.state == .ready && $0.isServing } }

  package mutating func checked(_ index: Int, isServing: Bool) { places[index].isServing = isServing }

  /// The ready endpoint for the next call. One that cannot serve gets it only if none can.
  package mutating func next() -> Int? {
    let places = places
    let hasServing: Bool = hasServing
    return preference.choose(among: places.count) {
      places[$0].state == .ready && places[$0].isServing == hasServing ? places[$0].facts : nil
    }
  }

  /// The endpoint has this address.
  package mutating func named(_ index: Int, _ authority: String) {
    places[index].facts.weight = preference.facts(of: authority).weight
  }

  /// The time that a packet takes to the endpoint and back.
  package mutating func measured(_ index: Int, _ roundTrip: TimeSpan) {
    places[index].facts.measured(roundTrip)
  }

  /// The endpoints to connect now. Marks them as connecting.
  package mutating func takeDue(at now: Instant) -> [Int] {
    var due: [Int] = []
    for index in places.indices {
      switch places[index].state {
      case .idle: break
      case .waiting(let until) where until <= now: break
      default: continue
      }
      places[index].state = .connecting
      due.append(index)
    }
    return due
  }

  /// When `takeDue` will return endpoints again; nil if only an event can cause that.
  package var nextDeadline: Instant? {
    places.compactMap { place -> Instant? in
      if case .waiting(let until) = place.state { return until }
      return nil
    }.min()
  }

  package mutating func connected(_ index: Int) {
    places[index].state = .ready
    places[index].failures = 0
  }

  /// A ready connection ended: reconnect at once.
  package mutating func disconnected(_ index: Int) {
    places[index].state = .idle
  }

  /// An attempt failed. The next one follows after a wait, which `random` varies so that many clients do not reconnect together.
  package mutating func failed(_ index: Int, at now: Instant, _ random: inout SeededRandom) {
    var seconds = firstWaitSeconds
    for _ in 0..<min(places[index].failures, 16) { seconds *= 1.6 }
    seconds = min(seconds, longestWaitSeconds)
    let factor = 0.8 + 0.4 * Double(random.below(1_000)) / 1_000
    places[index].failures += 1
    places[index].state = .waiting(
      until: now + TimeSpan(nanoseconds: Int64(seconds * factor * 1_000_000_000)))
  }
}
