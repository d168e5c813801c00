import EtcdBase

/// Schedules the attempts to connect to the addresses of one name, in the manner of RFC 8305. The next address is tried when an attempt
/// fails or has had its head start. Earlier attempts continue meanwhile, and the first one that succeeds wins.
///
/// The owner defines an attempt, and reports its result with `won` or `lost`. Releasing an attempt must close its socket. No attempt
/// may carry a request, because several can reach a server.
package final class AddressRace<Attempt: AnyObject> {
  /// Starts an attempt, which must not report before this closure has returned.
  package typealias Start = (SocketAddress, _ timeout: TimeSpan) -> Attempt
  private typealias Entry = (address: SocketAddress, attempt: Attempt, since: Instant)

  private let start: Start
  private let startedAt: Instant
  private let timeout: TimeSpan
  private let headStart: TimeSpan
  private var untried: ArraySlice<SocketAddress>
  /// Oldest first.
  private var running: [Entry] = []
  /// The last failure of each address, oldest first.
  private var failures: [Entry] = []
  private var timer: Timer?

  /// - Parameter timeout: no attempt starts after it, and each one gets what is left of it.
  package init(_ loop: EventLoop, _ addresses: [SocketAddress], timeout: TimeSpan, start: @escaping Start) {
    (self.timeout, self.start, startedAt) = (timeout, start, EventLoop.clock)
    untried = FailedAddresses.shared.ordered(addresses, at: startedAt)[...]
    let share = TimeSpan(nanoseconds: timeout.nanoseconds / Int64(addresses.count + 1))
    headStart = min(Limits.Dial.attemptDelay, share)
    timer = Timer(loop) { [unowned self] in if timeLeft > .zero { startNext() } }
    startNext()
  }

  package var pending: [(address: SocketAddress, attempt: Attempt)] { running.map { ($0.address, $0.attempt) } }
  package var failed: [Attempt] { failures.map(\.attempt) }
  private var timeLeft: TimeSpan { timeout - (EventLoop.clock - startedAt) }

  /// Ends the race. The addresses that the winner has overtaken count as failed.
  package func won(_ attempt: Attempt) { end(blaming: running.prefix { $0.attempt !== attempt }) }

  /// Returns true if the race is over, because no attempt is left.
  package func lost(_ attempt: Attempt) -> Bool {
    guard let index = running.firstIndex(where: { $0.attempt === attempt }) else { return false }
    let address = running.remove(at: index).address
    FailedAddresses.shared.add(address, at: EventLoop.clock)
    failures.removeAll { $0.address == address }
    failures.append((address, attempt, EventLoop.clock))
    if !untried.isEmpty, timeLeft > .zero { startNext() }
    if running.isEmpty { timer = nil }
    return running.isEmpty
  }

  package func cancel() { end(blaming: running.filter { EventLoop.clock - $0.since >= headStart }) }

  private func end(blaming slow: [Entry]) {
    for entry in slow { FailedAddresses.shared.add(entry.address, at: EventLoop.clock) }
    (running, failures, timer) = ([], [], nil)
  }

  private func startNext() {
    timer?.once(after: headStart)
    guard running.count < Limits.Dial.parallelAttempts, let address = untried.popFirst() ?? dueForRetry else {
      return
    }
    running.append((address, start(address, timeLeft), EventLoop.clock))
  }

  private var dueForRetry: SocketAddress? {
    // An attempt without time to finish would replace the address's real error by a timeout.
    guard timeLeft >= headStart else { return nil }
    return failures.first { failure in
      EventLoop.clock - failure.since >= Limits.Dial.retryInterval
        && !running.contains { $0.address == failure.address }
    }?.address
  }
}
