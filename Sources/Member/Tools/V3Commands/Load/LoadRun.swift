import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// Writes keys with many clients at once. Each client has its own connections, and one put in progress at a time.
final class LoadRun {
  /// How fast puts are created.
  enum Pace {
    /// Puts per second, for this time.
    case rate(Int, TimeSpan)
    /// Number of puts, as fast as possible.
    case count(Int)
  }

  private let loop: EventLoop
  private let clients: [Client]
  private let pace: Pace
  private let prefix: Bytes
  private let value: Bytes
  private var key: Bytes
  private let onPut: () -> Void
  private var random: SeededRandom

  private var idle: [Int]
  /// Puts that wait for an idle client. At most one per client; then no more are created.
  private var queued = 0
  private var made = 0
  private var began = Instant(nanoseconds: 0)
  private var nextDue = Instant(nanoseconds: 0)
  private var isMade = false
  private var timer: Timer?

  private var latencies: [Double] = []
  private var errors: [String: Int] = [:]

  /// A run may catch up if it is late by at most this much, because timers are not exact. Puts missed before that are
  /// dropped.
  private static let slack = TimeSpan.milliseconds(100)

  init(
    _ loop: EventLoop, _ clients: [Client], _ pace: Pace, prefix: Bytes, keyBytes: Int, valueBytes: Int,
    onPut: @escaping () -> Void = {}
  ) {
    self.loop = loop
    self.clients = clients
    self.pace = pace
    self.prefix = prefix
    self.onPut = onPut
    key = Bytes(repeating: 0, count: keyBytes)
    value = Bytes(repeating: 0, count: valueBytes)
    idle = Array(clients.indices.reversed())
    random = SeededRandom(seed: UInt64(bitPattern: loop.wallNanoseconds))
  }

  /// Runs the load to its end.
  func run() -> LoadStats {
    began = loop.now
    nextDue = began
    timer = Timer(loop) { [unowned self] in make() }
    make()
    while !isMade || queued > 0 || idle.count < clients.count { loop.turn(waits: true) }
    timer = nil
    return LoadStats(seconds: latencies, errors: errors, total: (loop.now - began).seconds)
  }

  // MARK: Creating puts

  private func make() {
    switch pace {
    case .count(let total):
      while made < total, queued < clients.count { add() }
      isMade = made >= total
    case .rate(let rate, let span):
      makeDue(TimeSpan(nanoseconds: 1_000_000_000 / Int64(rate)), until: began + span)
    }
    start()
  }

  private func makeDue(_ interval: TimeSpan, until end: Instant) {
    let now = loop.now
    while !isMade, nextDue <= now, queued < clients.count {
      add()
      let next = nextDue + interval
      nextDue = now - next > Self.slack ? now - Self.slack : next
      isMade = nextDue >= end
    }
    isMade = isMade || now >= end
    if !isMade { timer?.once(after: max(.milliseconds(1), min(nextDue, end) - now)) }
  }

  private func add() {
    made += 1
    queued += 1
  }

  // MARK: Sending puts

  private func start() {
    while queued > 0, let client = idle.popLast() {
      queued -= 1
      put(client)
    }
  }

  private func put(_ client: Int) {
    let sent = loop.now
    clients[client].call(EtcdRPC.put, PutRequest(key: prefix + nextKey(), value: value), deadline: nil) {
      [unowned self] result in
      idle.append(client)
      switch result {
      case .success: latencies.append((loop.now - sent).seconds)
      case .failure(let failure): errors[failure.description, default: 0] += 1
      }
      onPut()
      make()
    }
  }

  /// As etcd 3.4: a random number as a varint, at the start of a long key.
  private func nextKey() -> Bytes {
    var number = (random.next() >> 1) << 1
    var place = 0
    while number >= 0x80 {
      key[place] = UInt8(truncatingIfNeeded: number) | 0x80
      number >>= 7
      place += 1
    }
    key[place] = UInt8(number)
    return key
  }
}
