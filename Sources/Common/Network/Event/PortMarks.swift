import EtcdBase
import Glibc

/// Lets `--check-config` tell a port of the running proxy from one that another program has taken.
///
/// A proxy may have no directory to lock, so the mark is an abstract Unix socket. Like the port, it belongs to the network namespace and
/// disappears with the program.
package enum PortMarks {
  /// Marks all TCP ports on which the process listens.
  package static func set(by command: String) {
    for port in Set(ListeningSockets.all.map { ListeningSockets.address(of: $0).port }) where port != 0 {
      _ = datagramSocket(name(command, port)) { bind($0, $1, $2) }
    }
  }

  package static func isSet(on port: UInt16, by command: String) -> Bool {
    connectedDatagramSocket(to: name(command, port)).map(close) != nil
  }

  private static func name(_ command: String, _ port: UInt16) -> Bytes {
    "\0etcd-swift/\(command)/\(port)".bytes
  }
}
