import EtcdBase
import Glibc

/// A system call that failed.
package struct EventError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The action that failed, in Go's words: `listen tcp 127.0.0.1:80`, `dial unix /run/x`.
  package var action: String
  /// `bind`, `connect`, `accept`...; empty when it failed before a system call.
  package var call: String
  package var errno: Int32

  package init(_ action: String, call: String, errno: Int32) {
    self.action = action
    self.call = call
    self.errno = errno
  }

  /// As Go words it: `listen tcp 127.0.0.1:2379: bind: address already in use`.
  package var description: String {
    let reason = systemText(errno)
    return call.isEmpty ? "\(action): \(reason)" : "\(action): \(call): \(reason)"
  }
}
