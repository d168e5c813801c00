import EtcdBase
import Glibc

/// Receives the events of a socket.
package protocol SocketDelegate: AnyObject {
  /// Bytes arrived; valid during the call only.
  func socketReceived(_ socket: Socket, _ bytes: ByteSpan)
  /// The socket accepts more bytes. Sent after `send` returned `.partly`.
  func socketWritable(_ socket: Socket)
  /// The peer ended its direction (`errno` 0) or the connection broke. Reading has stopped; close the socket.
  func socketEnded(_ socket: Socket, errno: Int32)
}

/// A connected, non-blocking socket on a loop. It owns its descriptor and closes it once.
package final class Socket {
  package let loop: EventLoop
  /// Not a weak reference: that would make every use of its target slower. The delegate closes the socket or clears this property
  /// before it ends.
  package unowned var delegate: (any SocketDelegate)? {
    didSet { delegateID = delegate.map(ObjectIdentifier.init) }
  }
  private var delegateID: ObjectIdentifier?
  /// The other end. Behind a load balancer the owner may set it to the client that the PROXY protocol names.
  package var peer: SocketAddress
  package private(set) var isOpen = true
  /// The most that is read in one turn.
  package var readBytes: Int = Limits.Connection.readChunkBytes

  private let network: any Network
  /// -1 if the socket uses `link` instead.
  private var descriptor: Int32
  private var link: (any VirtualLink)?
  private var reading: EventHandle?
  private var writing: EventHandle?
  /// Bytes received and sent since the beginning.
  package private(set) var receivedBytes: UInt64 = 0
  package private(set) var sentBytes: UInt64 = 0

  /// Takes over a connected descriptor. Reading begins with `resumeReading`.
  package init(_ loop: EventLoop, _ descriptor: Int32, peer: SocketAddress) {
    self.loop = loop
    network = loop.network
    self.descriptor = descriptor
    self.peer = peer
    watchDescriptor()
  }

  private func watchDescriptor() {
    reading = EventHandle(
      loop, .readable(descriptor),
      { _, _, context in withTarget(context, Socket.self) { $0.readable() } }, self)
  }

  deinit { close() }

  /// For the `deinit` of a delegate that may have passed the socket on. Reading `delegate` there would stop the process.
  package func removeDelegate(_ id: ObjectIdentifier) { if delegateID == id { delegate = nil } }

  // MARK: Other loops

  /// Gives the descriptor to the caller, for a socket of another loop. `link` carries the bytes from now on; without one, this socket is
  /// closed.
  package func giveDescriptor(carriedBy link: (any VirtualLink)?) -> Int32 {
    let given = descriptor
    descriptor = -1
    // A link reports free space only to a sender that it has refused itself, so a sender that waits for the descriptor must try again.
    if link != nil, writing?.isAdded == true { loop.post { [weak self] in self?.writable() } }
    reading = nil
    writing = nil
    self.link = link
    link?.socket = self
    if link == nil { isOpen = false }
    return given
  }

  /// Takes a descriptor back. Reading goes on if the link was reading.
  package func takeDescriptor(_ taken: Int32) {
    let wasReading = isReading
    link = nil
    descriptor = taken
    watchDescriptor()
    if wasReading { resumeReading() }
  }

  /// Sent bytes that a link still holds for the other end.
  package var carriedBytes: Int { link?.unsentBytes ?? 0 }

  /// Sent bytes that the other host has acknowledged. On a slow link, `sentBytes` is megabytes ahead of this. Costs a system call.
  package var deliveredBytes: UInt64 {
    let queued = link == nil && isOpen ? network.unacknowledgedBytes(descriptor) : carriedBytes
    return sentBytes - min(sentBytes, UInt64(clamping: queued))
  }

  /// The address of this end.
  package var local: SocketAddress {
    link?.local ?? network.localAddress(descriptor)
  }

  /// The time that a packet takes to the other end and back, as the kernel measures it; nil if it has not.
  package var roundTrip: TimeSpan? { network.roundTrip(descriptor) }

  // MARK: Reading

  package func resumeReading() {
    guard isOpen else { return }
    reading?.add()
    link?.isReading = true
  }

  /// Leaves further bytes in the kernel: back-pressure for the peer.
  package func pauseReading() {
    reading?.remove()
    link?.isReading = false
  }

  package var isReading: Bool { reading?.isAdded ?? link?.isReading ?? false }

  /// The other side has closed the connection, and everything that it sent has been read. Costs a system call.
  package var hasPeerFinished: Bool {
    var byte: UInt8 = 0
    return link == nil
      && withUnsafeMutableBytes(of: &byte) { network.receive(descriptor, into: $0, peeks: true) } == 0
  }

  private func readable() {
    let scratch = loop.scratch
    let count = network.receive(
      descriptor,
      into: UnsafeMutableRawBufferPointer(start: scratch.baseAddress, count: min(scratch.count, readBytes)),
      peeks: false)
    if count > 0 {
      received(UnsafeRawBufferPointer(rebasing: scratch[..<count]).span)
    } else if count == 0 {
      ended(0)
    } else if errno != EAGAIN, errno != EINTR {
      ended(errno)
    }
  }

  private func received(_ bytes: ByteSpan) {
    receivedBytes &+= UInt64(bytes.count)
    delegate?.socketReceived(self, bytes)
  }

  private func ended(_ code: Int32) {
    pauseReading()
    delegate?.socketEnded(self, errno: code)
  }

  // MARK: Writing

  package enum Sent: Equatable { case all, partly, failed(errno: Int32) }

  /// Sends from the start of `output`. After `.partly` the delegate gets `socketWritable`.
  package func send(_ output: OutputBuffer) -> Sent {
    let (sent, left): (Sent, Int) = output.withUnsent { unsent in
      var bytes: ByteSpan = unsent
      return (send(from: &bytes), bytes.count)
    }
    if left < output.count { output.consume(output.count - left) }
    return sent
  }

  /// Sends `bytes` after those in `rest`. Copies to `rest` only what the system does not take now.
  package func send(_ bytes: ByteSpan, _ rest: OutputBuffer) -> Sent {
    guard rest.isEmpty else {
      rest.append(bytes)
      return send(rest)
    }
    var bytes: ByteSpan = bytes
    let sent: Sent = send(from: &bytes)
    if sent == .partly { rest.append(bytes) }
    return sent
  }

  /// Leaves in `bytes` what the system does not take.
  @inline(__always)
  private func send(from bytes: inout ByteSpan) -> Sent {
    guard isOpen else { return .failed(errno: EBADF) }
    loop.thread.assertIsCurrent()
    while bytes.count > 0 {
      // A link behaves as send(2).
      let count: Int =
        link?.send(bytes) ?? network.send(descriptor, bytes.pointer)
      if count >= 0 {
        sentBytes &+= UInt64(count)
        bytes.take(count)
      } else if errno == EAGAIN {
        awaitSpace()
        return .partly
      } else if errno != EINTR {
        return .failed(errno: errno)
      }
    }
    return .all
  }

  /// Requests `socketWritable`. A link reports free space by itself.
  private func awaitSpace() {
    if link != nil { return }
    if writing == nil {
      writing = EventHandle(
        loop, .writable(descriptor), { _, _, context in withTarget(context, Socket.self) { $0.writable() } },
        self)
    }
    writing?.add()
  }

  private func writable() {
    writing?.didFire()
    if isOpen { delegate?.socketWritable(self) }
  }

  /// Confirms the next bytes at once. Otherwise a client that waits for that before it sends more (Nagle's algorithm) waits for 40 ms.
  package func confirmAtOnce() { network.acknowledgeAtOnce(descriptor) }
  package func hastenKeepalive() { network.hastenKeepalive(descriptor) }

  /// Ends this direction; reading goes on.
  package func finishSending() {
    guard isOpen else { return }
    if let link { link.finishSending() } else { network.finishSending(descriptor) }
  }

  package func close() {
    guard isOpen else { return }
    isOpen = false
    delegate = nil
    reading = nil
    writing = nil
    if let link { link.close() } else { network.close(descriptor) }
  }
}

// Events that a link reports, from the loop and never from inside a call to it.
extension Socket {
  package func linkReceived(_ bytes: ByteSpan) { if isOpen { received(bytes) } }
  package func linkHasSpace() { writable() }
  package func linkEnded(errno: Int32) { if isOpen { ended(errno) } }
}
