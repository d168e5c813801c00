import EtcdBase
import EtcdEvent

/// Ends the accepted connections whose certificates are no longer good, or that a gate no longer admits. Requests pay nothing for it.
final class AccessReview {
  /// See `PeerAccess`.
  var peerHosts: [any PeerHosts] = []
  private let loop: EventLoop
  /// The rest of the present round.
  private var pending: [Connection] = []

  init(_ loop: EventLoop) { self.loop = loop }

  /// Starts a round, unless the last one is still running.
  func begin(_ connections: [Connection]) {
    guard pending.isEmpty else { return }
    pending = connections.filter(\.needsReview)
    proceed()
  }

  /// After a change of CAs, each connection may cost a signature check.
  private func proceed() {
    guard !pending.isEmpty else { return }
    let deadline: Instant = loop.clock + Limits.Auth.reviewSliceTime
    while let connection = pending.popLast() {
      connection.reviewAccess(at: loop.now)
      if loop.clock >= deadline { return loop.post { [weak self] in self?.proceed() } }
    }
  }
}
