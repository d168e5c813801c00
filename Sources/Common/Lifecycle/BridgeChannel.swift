import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// The Unix socket between a proxy and its bridge process. The two are different releases, so this protocol must stay compatible.
///
/// The bridge sends one message when it could accept clients. It carries the bridge's listening sockets, and is `+`, followed by a reason
/// if the bridge cannot reach the cluster. The proxy replies `+` to let it accept, or kills it. SIGUSR1 later makes it drain.
package final class BridgeChannel {
  /// Holds the number of the bridge's descriptor.
  static let variable: String = "UPGRADE_BRIDGE_FD"

  private let descriptor: Int32
  private var timer: Timer?

  init(_ descriptor: Int32) { self.descriptor = descriptor }
  deinit { close(descriptor) }

  /// The bridge's end; nil in any other process. Only the main thread sends or receives on it.
  package static var toParent: BridgeChannel? { inherited }
  private nonisolated(unsafe) static let inherited: BridgeChannel? = {
    guard let descriptor = ProcessEnvironment[variable].flatMap({ Int32($0) }) else { return nil }
    // An orphan would keep the ports from the process that a supervisor starts next.
    cshim_die_with_parent()
    if !ListeningSockets.areBorrowed { raise(SIGKILL) }
    return BridgeChannel(descriptor)
  }()

  /// Reports to the parent, and calls `accepted` when the bridge should serve.
  package func offer(problem: String?, on loop: EventLoop, _ accepted: @escaping () -> Void) {
    ListeningSockets.closeUnused()
    send(problem ?? "", sockets: ListeningSockets.all)
    receive(on: loop) { _, _ in accepted() }
  }

  /// If the bridge's message cannot be sent, the proxy times out and refuses the upgrade.
  func send(_ text: String = "", sockets: [Int32] = []) {
    let message = ("+" + text).bytes
    cshim_send_descriptors(descriptor, message, message.count, sockets, Int32(sockets.count))
  }

  /// Calls `done` with the next message. The caller owns the sockets.
  func receive(on loop: EventLoop, _ done: @escaping (String, _ sockets: [Int32]) -> Void) {
    var message = Bytes(repeating: 0, count: Limits.Upgrade.outputBytes)
    var sockets = [Int32](repeating: -1, count: Int(CSHIM_MOST_DESCRIPTORS))
    timer = Timer(loop, every: Limits.Upgrade.pollInterval) { [unowned self] in
      var count: Int32 = 0
      let length = cshim_receive_descriptors(descriptor, &message, Limits.Upgrade.outputBytes, &sockets, &count)
      guard length > 0 else { return }
      timer = nil
      done(String(utf8: message[1..<length]), Array(sockets.prefix(Int(count))))
    }
  }
}
