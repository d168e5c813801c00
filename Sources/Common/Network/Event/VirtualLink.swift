import EtcdBase

/// Carries the bytes of a socket whose descriptor another thread serves. It reports events by `Socket.linkReceived`, `linkHasSpace` and `linkEnded`.
package protocol VirtualLink: AnyObject {
  /// Must be a weak reference: the socket owns the link.
  var socket: Socket? { get set }
  var local: SocketAddress { get }
  /// While false the link keeps what arrives.
  var isReading: Bool { get set }
  /// As send(2) on a socket that does not block, `errno` included.
  func send(_ bytes: ByteSpan) -> Int
  func finishSending()
  func close()
  /// Bytes that `send` has taken and that wait for the other end, where that is known.
  var unsentBytes: Int { get }
}

extension VirtualLink {
  package var unsentBytes: Int { 0 }
}
