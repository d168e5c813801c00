import EtcdBase
import EtcdEvent

/// Chooses among the addresses of a name for one `OutgoingConnection`, by racing a connection to each.
///
/// The kernel accepts connections for a paused process, so an attempt wins only when the server has completed the TLS handshake or sent
/// its HTTP/2 settings. Plain HTTP/1.1 has no handshake. There the first TCP connection wins, and if it stays unanswered, the next
/// connection starts at another address.
final class ConnectionRace: OutgoingConnectionOwner {
  typealias Start = (SocketAddress, _ timeout: TimeSpan, any OutgoingConnectionOwner) -> OutgoingConnection
  /// Gets the winner without a failure, or else the attempt that got furthest.
  typealias Done = (OutgoingConnection, ConnectionFailure?) -> Void

  let addresses: [SocketAddress]
  private(set) var wonAt: Instant?
  private var race: AddressRace<OutgoingConnection>?
  private let done: Done

  init(
    _ loop: EventLoop, _ addresses: [SocketAddress], timeout: TimeSpan, start: @escaping Start,
    done: @escaping Done
  ) {
    (self.addresses, self.done) = (addresses, done)
    race = AddressRace(loop, addresses, timeout: timeout) { [unowned self] in start($0, $1, self) }
  }

  var hasConnectedAttempt: Bool { race?.pending.contains { $0.attempt.isConnected } ?? false }
  var pendingAddresses: [SocketAddress] { race?.pending.map(\.address) ?? [] }
  /// An attempt that has reached a server, and failed in the handshake.
  var rejectedAttempt: OutgoingConnection? { race?.failed.last { $0.isConnected } }

  func cancel() { race.take()?.cancel() }

  func outgoingReady(_ attempt: OutgoingConnection) {
    race.take()?.won(attempt)
    wonAt = EventLoop.clock
    done(attempt, nil)
  }

  func outgoingFreed(_ attempt: OutgoingConnection) {}

  func outgoingClosed(_ attempt: OutgoingConnection, _ failure: ConnectionFailure) {
    guard let race, race.lost(attempt) else { return }
    if let rejectedAttempt { return done(rejectedAttempt, rejectedAttempt.failure ?? failure) }
    let errors: [EventError] = race.failed.compactMap {
      if case .notConnected(let error)? = $0.failure { error } else { nil }
    }
    done(attempt, .notConnected(EventError(dialing: errors)))
  }
}
