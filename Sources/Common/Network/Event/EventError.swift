import EtcdBase
import Glibc

/// A system call that failed.
package struct EventError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The action that failed, in Go's words: `listen tcp 127.0.0.1:80`, `dial unix /run/x`.
  package var action: String
  /// `bind`, `connect`, `accept`...; empty when it failed before a system call.
  package var call: String
  package var errno: Int32
  /// The errors at the other addresses of the same name.
  private var others: [EventError] = []

  package init(_ action: String, call: String, errno: Int32) {
    self.action = action
    self.call = call
    self.errno = errno
  }

  package init(dialing address: SocketAddress, call: String, errno: Int32) {
    self.init("dial \(address.network) \(address)", call: errno == ETIMEDOUT ? "" : call, errno: errno)
  }

  /// Combines the errors at the addresses of a name. The result counts as a refusal only if no address may hide a running server.
  package init(dialing errors: [EventError]) {
    func rank(_ error: EventError) -> Int {
      [ENETUNREACH, EADDRNOTAVAIL, EAFNOSUPPORT].contains(error.errno) ? 2 : error.errno == ECONNREFUSED ? 1 : 0
    }
    // The order is fixed, because a lasting problem is recognized by its text and logged once.
    let sorted = errors.sorted { (rank($0), $0.action) < (rank($1), $1.action) }
    self = sorted.first ?? EventError("dial", call: "", errno: EADDRNOTAVAIL)
    others = Array(sorted.dropFirst())
  }

  /// As Go words it: `listen tcp 127.0.0.1:2379: bind: address already in use`.
  package var description: String {
    let reason = systemText(errno)
    let text = call.isEmpty ? "\(action): \(reason)" : "\(action): \(call): \(reason)"
    return ([text] + others.map(\.description)).joined(separator: "; ")
  }
}
