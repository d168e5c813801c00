import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Reports the state of the service to systemd, as sd_notify(3). Without `NOTIFY_SOCKET` nobody is told.
package enum Notify {
  /// All ports are open.
  package static func ready() {
    ListeningSockets.closeUnused()
    send("READY=1")
  }
  /// `ready` will follow, from the program's next version.
  package static func reloading() {
    send("RELOADING=1\nMONOTONIC_USEC=\(System.now.nanoseconds / 1_000)")
  }
  package static func stopping() { send("STOPPING=1") }

  private static func send(_ state: String) {
    guard let name = getenv("NOTIFY_SOCKET") else { return }
    var path = String(cString: name).bytes
    guard path.count > 1, path[0] == UInt8(ascii: "/") || path[0] == UInt8(ascii: "@") else { return }
    // `@` marks the abstract name space, whose names begin with a zero byte.
    if path[0] == UInt8(ascii: "@") { path[0] = 0 }
    guard let descriptor = connectedDatagramSocket(to: path) else { return }
    _ = Glibc.send(descriptor, state, state.utf8.count, Int32(MSG_NOSIGNAL))
    close(descriptor)
  }
}
