import EtcdBase
import EtcdPlatform

/// The kernel's sockets and name lookups, as one process sees them. Sockets never block, and are named by descriptors, so that one thread
/// can pass a connection to another.
///
/// A call that returns a count or a descriptor fails as the system call does, with -1 and the reason in `errno`.
package protocol Network: AnyObject, Sendable {
  /// Makes the source of events for one loop.
  func makePoller() -> any Poller

  /// - Parameter reusesPort: other processes may listen at the same address, if they set this too.
  func listen(at address: SocketAddress, reusesPort: Bool) throws(EventError) -> ListeningSocket
  /// Whether listening at the address would take no connections from another socket, as sharing a port or replacing a unix socket does.
  func isUncontested(_ address: SocketAddress) -> Bool
  func accept(from listener: ListeningSocket) -> (descriptor: Int32, peer: SocketAddress)
  func close(_ listener: ListeningSocket)

  /// Begins to connect. Unless the result is connected already, it becomes writable when `connectionError` has the outcome.
  ///
  /// - Parameter source: the local address; nil for the system's choice.
  func connect(to address: SocketAddress, from source: SocketAddress?) throws(EventError)
    -> (descriptor: Int32, isConnected: Bool)
  /// Zero if the connection is established.
  func connectionError(_ descriptor: Int32) -> Int32

  /// - Parameter peeks: leaves the bytes in the kernel.
  func receive(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) -> Int
  func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int
  func finishSending(_ descriptor: Int32)
  /// Closes a connection or a wake.
  func close(_ descriptor: Int32)

  func localAddress(_ descriptor: Int32) -> SocketAddress
  /// Sent bytes that the other host has not acknowledged.
  func unacknowledgedBytes(_ descriptor: Int32) -> Int
  /// Nil if the kernel has not measured it.
  func roundTrip(_ descriptor: Int32) -> TimeSpan?
  func acknowledgeAtOnce(_ descriptor: Int32)
  /// Makes TCP keepalive end an idle connection within `Limits.Connection.briskKeepalive` after its loss, instead of minutes.
  func hastenKeepalive(_ descriptor: Int32)

  // See `Wake`.
  func makeWake() -> Int32
  func signal(wake: Int32)
  func wait(forWake wake: Int32, atMost span: TimeSpan) -> Bool

  // These block the calling thread.
  func addresses(of host: String, port: String, searchList: Resolver.SearchList) -> Resolver.Addresses
  /// The name server's response to a query for the SRV records of exactly this name.
  func serviceResponse(for name: String) -> Result<Bytes, DNSFailure>
  /// The `search` and `ndots` settings of the resolver.
  func searchList() -> (domains: [String], dots: Int)
  /// The result of a reverse lookup; nil if there is none.
  func name(of address: SocketAddress) -> String?
}

/// The network of the calling process.
package let localNetwork: PerProcess<any Network> = PerProcess { LinuxNetwork() }

package struct ListeningSocket: Sendable {
  package let descriptor: Int32
  /// For port 0 it holds the port that the system chose.
  package let address: SocketAddress
  /// It comes from systemd or from the program's former version, which also own the path of a unix socket.
  let isInherited: Bool

  package init(_ descriptor: Int32, _ address: SocketAddress, isInherited: Bool = false) {
    self.descriptor = descriptor
    self.address = address
    self.isInherited = isInherited
  }
}

extension Limits.Connection {
  /// The probes follow each other at intervals of one second. A proxy challenges its HTTP/2 connections on the same schedule.
  package static var briskKeepalive: (idleSeconds: Int32, probes: Int32) { (10, 3) }
}
