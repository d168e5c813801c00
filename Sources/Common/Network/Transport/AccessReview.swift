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
    guard !pending.isEmpty else { return }
    // After a change of CAs, each connection may cost a signature check.
    loop.deferSteps { [weak self] in
      guard let self else { return false }
      pending.popLast()?.reviewAccess(at: loop.now)
      return !pending.isEmpty
    }
  }
}
