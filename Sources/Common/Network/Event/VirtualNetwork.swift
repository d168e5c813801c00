/// A network inside the process, without descriptors. With `EventLoop.network` set, `Listener` and `Connector` use it, so tests run
/// servers, clients and proxies as they are on one loop. Tests/Support/MemoryNetwork implements it.
package protocol VirtualNetwork: AnyObject {
  /// Reserves an address; chooses the port for port 0.
  func bind(_ address: SocketAddress) throws(EventError) -> SocketAddress
  /// Calls `arrived` on the loop as long as connections wait at a bound address; nil ends that.
  func notify(at address: SocketAddress, _ arrived: (() -> Void)?)
  /// The oldest connection that waits; nil without one.
  func accept(at address: SocketAddress) -> (link: any VirtualLink, peer: SocketAddress)?
  func unbind(_ address: SocketAddress)
  /// Opens a connection and returns the client's end; nil if it is refused.
  func connect(to address: SocketAddress) -> (any VirtualLink)?
}

/// Carries the bytes of a socket without a descriptor: one end of a connection in a `VirtualNetwork`, or the way to another thread. It reports events by `Socket.linkReceived`, `linkHasSpace` and `linkEnded`.
package protocol VirtualLink: AnyObject {
  /// Must be a weak reference: the socket owns the link.
  var socket: Socket? { get set }
  var local: SocketAddress { get }
  /// While false the link keeps what arrives.
  var isReading: Bool { get set }
  /// As send(2) on a socket that does not block, `errno` included.
  func send(_ bytes: UnsafeRawBufferPointer) -> Int
  func finishSending()
  func close()
  /// Bytes that `send` has taken and that wait for the other end, where that is known.
  var unsentBytes: Int { get }
}

extension VirtualLink {
  package var unsentBytes: Int { 0 }
}
