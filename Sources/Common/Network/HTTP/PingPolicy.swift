import EtcdBase

/// Limits how often a client may ping. As grpc-go 1.33: internal/transport/http2_server.go, handlePing.
package struct PingPolicy: Sendable {
  /// The minimum time between two pings of a client with streams; `--grpc-keepalive-min-time`.
  package var minTime: TimeSpan
  /// If false, pings without open streams must be two hours apart.
  package var permitWithoutStream: Bool

  private static let timeWithoutStream = TimeSpan.seconds(2 * 60 * 60)
  private static let strikesAllowed = 2
  private var lastPing: Instant?
  private var strikes = 0
  private var isForgiven = false

  package init(minTime: TimeSpan = .seconds(300), permitWithoutStream: Bool = false) {
    self.minTime = minTime
    self.permitWithoutStream = permitWithoutStream
  }

  /// We sent headers or data. The next ping is always accepted.
  package mutating func forgive() { isForgiven = true }

  /// Counts a ping. False if the connection must end with `too_many_pings`.
  package mutating func accepts(at now: Instant, hasStreams: Bool) -> Bool {
    defer { lastPing = now }
    if isForgiven {
      isForgiven = false
      strikes = 0
      return true
    }
    let apart = hasStreams || permitWithoutStream ? minTime : Self.timeWithoutStream
    if let lastPing, lastPing + apart > now { strikes += 1 }
    return strikes <= Self.strikesAllowed
  }
}

/// Pings a silent peer to find out if it is still there.
package struct Keepalive: Sendable {
  /// The silence after which we ping; zero means never.
  package var interval: TimeSpan
  /// The silence after a ping that ends the connection.
  package var timeout: TimeSpan
  /// Ping only while streams are open (clients, as grpc-go's `PermitWithoutStream: false`).
  package var onlyWithStreams: Bool

  /// When the peer last sent anything.
  private(set) var lastHeard: Instant = Instant(nanoseconds: 0)
  private var pingSent: Instant?

  package init(interval: TimeSpan, timeout: TimeSpan, onlyWithStreams: Bool = false) {
    self.interval = interval
    self.timeout = timeout
    self.onlyWithStreams = onlyWithStreams
  }

  /// Never pings.
  package static let off = Keepalive(interval: .zero, timeout: .zero)

  package enum Step: Equatable { case nothing, ping, giveUp }

  package mutating func heard(at now: Instant) {
    lastHeard = now
    pingSent = nil
  }

  package mutating func step(at now: Instant, hasStreams: Bool) -> Step {
    guard interval > .zero else { return .nothing }
    if let pingSent { return now >= pingSent + timeout ? .giveUp : .nothing }
    guard now >= lastHeard + interval, hasStreams || !onlyWithStreams else { return .nothing }
    pingSent = now
    return .ping
  }
}

/// A token bucket: allows `perSecond` events a second on average, and `burst` at once.
package struct TokenBucket {
  let burst: Int
  let perSecond: Int
  private var tokens: Int
  private var filled: Instant

  /// A full bucket.
  package init(burst: Int, perSecond: Int, at now: Instant) {
    filled = now
    self.burst = burst
    self.perSecond = perSecond
    tokens = burst
  }

  /// Takes one token. False if none is left.
  package mutating func take(at now: Instant) -> Bool {
    if tokens == 0 { refill(at: now) }
    guard tokens > 0 else { return false }
    tokens -= 1
    return true
  }

  private mutating func refill(at now: Instant) {
    let elapsed = (now - filled).seconds
    guard elapsed > 0 else { return }
    tokens = Int(min(Double(burst), elapsed * Double(perSecond)))
    if tokens > 0 { filled = now }
  }
}
