import EtcdBase
import EtcdEvent
import EtcdTLS
import Glibc

/// A client's socket on an I/O thread, with its encryption.
final class CarriedSocket: SocketDelegate {
  private let number: Int
  private let socket: Socket
  private let tls: TLSSession?
  private unowned let carrier: Carrier
  private let plain = OutputBuffer()
  /// Bytes from the loop that are not all sent.
  private var unsent = 0
  /// Bytes that were sent since the loop was told.
  private var taken = 0
  private var after = Afterwards.nothing
  private var deadline: Instant?

  /// What to do when everything is sent.
  private enum Afterwards { case nothing, endDirection, close, giveBack }

  init(_ moved: CarriedEvents.Moved, _ carrier: Carrier) {
    number = moved.connection
    tls = moved.tls
    self.carrier = carrier
    // The address is known to the loop.
    socket = Socket(carrier.loop, moved.descriptor, peer: .unix(""))
    socket.delegate = self
    if moved.isReading { socket.resumeReading() }
  }

  deinit { socket.delegate = nil }

  // MARK: From the client

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    guard let tls else { return report(bytes) }
    do throws(TLSError) { try tls.receive(bytes) { report($0) } } catch {
      // Send the alert.
      _ = socket.send(tls.output)
      return ended(EPROTO)
    }
    if !tls.output.isEmpty { _ = socket.send(tls.output) }
    if tls.isPeerClosed { ended(0) }
  }

  private func report(_ bytes: ByteSpan) {
    guard bytes.count > 0, after != .close else { return }
    carrier.output.add(number, bytes, taken: taken)
    taken = 0
  }

  func socketEnded(_ socket: Socket, errno: Int32) { ended(errno) }

  private func ended(_ code: Int32) {
    socket.pauseReading()
    // A client that has only closed its own direction still waits for the rest of the output.
    if after == .close { return code == 0 && unsent > 0 ? () : forget() }
    carrier.output.add(.init(connection: number, kind: .end, count: Int(code), taken: taken))
    taken = 0
  }

  // MARK: From the loop

  func handle(_ event: CarriedEvents.Event, _ bytes: ByteSpan) {
    switch event.kind {
    case .bytes: send(bytes)
    case .pause: socket.pauseReading()
    case .resume: socket.resumeReading()
    case .end: finish(.endDirection)
    case .close:
      deadline = carrier.loop.now + Limits.Connection.closingOutputTime
      finish(.close)
    case .giveBack: finish(.giveBack)
    case .closed, .taken: break
    }
  }

  private func send(_ bytes: ByteSpan) {
    unsent += bytes.count
    guard let tls else { return sent(socket.send(bytes, plain)) }
    plain.append(bytes)
    do throws(TLSError) { try tls.send(plain) } catch { return ended(EPROTO) }
    sent(socket.send(tls.output))
  }

  func socketWritable(_ socket: Socket) { sent(socket.send(tls?.output ?? plain)) }

  private func sent(_ result: Socket.Sent) {
    switch result {
    case .partly: return
    case .failed(let code): return ended(code)
    case .all: break
    }
    taken += unsent
    unsent = 0
    if taken >= Limits.IOThread.reportedBytes {
      carrier.output.add(.init(connection: number, kind: .taken, taken: taken))
      taken = 0
    }
    doAfterwards()
  }

  private func finish(_ next: Afterwards) {
    after = next
    if unsent == 0 { doAfterwards() }
  }

  private func doAfterwards() {
    switch after {
    case .nothing: break
    case .endDirection:
      after = .nothing
      closeTLS()
      socket.finishSending()
    case .close:
      closeTLS()
      forget()
    case .giveBack:
      let isReading = socket.isReading
      let descriptor = socket.giveDescriptor(carriedBy: nil)
      carrier.output.moved.append(
        .init(connection: number, descriptor: descriptor, tls: tls, isReading: isReading))
      carrier.remove(number)
    }
  }

  private func closeTLS() {
    guard let tls else { return }
    tls.close()
    _ = socket.send(tls.output)
  }

  /// A client that does not read must not keep a closed connection.
  func tick(at now: Instant) { if let deadline, now >= deadline { forget() } }

  private func forget() {
    socket.close()
    carrier.output.add(.init(connection: number, kind: .closed))
    carrier.remove(number)
  }
}
