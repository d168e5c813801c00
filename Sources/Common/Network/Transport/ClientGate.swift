import EtcdTLS
import Synchronization

/// The client ports of a member with a join secret. They tell TLS from plain text by the first byte, and accept both unless their URL or
/// the cluster requires TLS. Any thread may use it.
package final class ClientGate: @unchecked Sendable {
  // `@unchecked` is safe: the context has a lock.
  static let advice: String = "Use https:// with the files that `etcdctl cert NAME` writes"

  package let server: TLSContext
  private let isRequired: Atomic<Bool>

  package init(server: TLSContext, requiresTLS: Bool = false) {
    self.server = server
    isRequired = Atomic(requiresTLS)
  }

  /// It applies to the next connection. Open ones without TLS are drained at the server's next tick, and closed at the one after.
  package var requiresTLS: Bool {
    get { isRequired.load(ordering: .acquiring) }
    set { isRequired.store(newValue, ordering: .releasing) }
  }
}
