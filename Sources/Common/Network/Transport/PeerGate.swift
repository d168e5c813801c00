import EtcdTLS
import Synchronization

/// The peer port of a member with a join secret, and its calls to other members. Any thread may use it.
///
/// A connection is *proven* if the other side has shown a certificate of the secret's peer CA. An open gate serves everyone, and dials as the
/// URLs say. A closed one serves an unproven caller only what proxies read, and dials only with the secret.
package final class PeerGate: @unchecked Sendable {
  // `@unchecked` is safe: the contexts have locks.
  /// The response to an unproven caller. It must not be 403 or 410, which tell a member that it was removed.
  package static let closedStatus: Int = 426
  static let closedText: String =
    "this peer port is closed to callers without the join secret: set --join-secret-file, or run `etcdctl cluster peer-port open`"

  package let server: TLSContext
  package let client: TLSContext
  private let closed: Atomic<Bool>

  package init(server: TLSContext, client: TLSContext, isClosed: Bool) {
    self.server = server
    self.client = client
    closed = Atomic(isClosed)
  }

  /// Closing applies to the next request. Accepted connections that are unproven, and have used the open port, end at the server's next tick.
  package var isClosed: Bool {
    get { closed.load(ordering: .acquiring) }
    set { closed.store(newValue, ordering: .releasing) }
  }
}
