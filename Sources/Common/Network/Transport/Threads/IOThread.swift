import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTLS
import Glibc

/// An I/O thread, as the loop sees it.
final class IOThread {
  /// What both sides share.
  struct Shared: Sendable {
    let mailboxes: ThreadMailboxes<TransferBox<CarriedEvents>, TransferBox<CarriedEvents>>
    /// Bytes that wait for the loop.
    let undelivered = AtomicCount()
    let isEnding = AtomicCount()
  }

  private let shared: Shared
  private let thread: Thread
  /// At a process limit, this can take a long time.
  let started: AtomicFlag = AtomicFlag()
  /// For the thread, at the end of the turn.
  private var output = CarriedEvents()
  private var spare = SpareEvents()
  private var links: [Int: ThreadLink] = [:]
  private var lastNumber = 0

  init(loopWake: Wake) {
    let shared = Shared(mailboxes: ThreadMailboxes(loopWake: loopWake))
    self.shared = shared
    thread = Thread(name: "etcd-io") { [started] in
      started.raise()
      Carrier(shared).run()
    }
  }

  var connectionCount: Int { links.count }

  /// Moves a connection's socket to the thread. `returned` is called if `giveBack` brings it back.
  func carry(_ socket: Socket, tls: TLSSession?, returned: @escaping (TLSSession?) -> Void) -> ThreadLink {
    lastNumber += 1
    let isReading = socket.isReading
    let link = ThreadLink(self, lastNumber, local: socket.local, isReading: isReading, returned: returned)
    let descriptor = socket.giveDescriptor(carriedBy: link)
    links[lastNumber] = link
    output.moved.append(
      .init(connection: lastNumber, descriptor: descriptor, tls: tls, isReading: isReading))
    return link
  }

  func send(_ connection: Int, _ bytes: ByteSpan) { output.add(connection, bytes) }
  func send(_ connection: Int, _ kind: CarriedEvents.Kind) {
    output.add(.init(connection: connection, kind: kind))
  }

  /// Sends what this turn has produced.
  func flush() {
    guard !output.isEmpty else { return }
    shared.mailboxes.toThread.post(TransferBox(output))
    output = spare.take()
  }

  /// Handles what the thread has read.
  func receive() {
    for box in shared.mailboxes.toLoop.takeAll() {
      let events = box.value
      shared.undelivered.add(-events.byteCount)
      events.forEach { event, bytes in
        links[event.connection]?.handle(event, bytes)
        if event.kind == .closed { links[event.connection] = nil }
      }
      // A connection comes back after its last events.
      for moved in events.moved { links.removeValue(forKey: moved.connection)?.comeBack(moved) }
      spare.keep(events)
    }
  }

  /// Lets the thread send what it has, as far as the clients take it at once, and end.
  func stop() {
    flush()
    shared.isEnding.add(1)
    shared.mailboxes.toThread.wake.signal()
    thread.join()
    links = [:]
  }
}

/// The way from a connection's socket to its I/O thread.
final class ThreadLink: VirtualLink {
  weak var socket: Socket?
  let local: SocketAddress
  /// Strong reference: a proxy closes its upstream sockets after the threads have stopped. `IOThread.stop` breaks the cycle.
  private let thread: IOThread
  private let number: Int
  private let returned: (TLSSession?) -> Void
  /// What arrived while the socket was not read.
  private var kept = Bytes()
  private var endCode: Int32?
  private(set) var unsentBytes = 0
  private var isSenderBlocked = false
  private var isReturning = false
  /// `finishSending` was called.
  private var isFinished: Bool = false
  private var isClosed = false

  init(
    _ thread: IOThread, _ number: Int, local: SocketAddress, isReading: Bool,
    returned: @escaping (TLSSession?) -> Void
  ) {
    self.thread = thread
    self.number = number
    self.local = local
    self.isReading = isReading
    self.returned = returned
  }

  var isReading: Bool {
    didSet {
      guard isReading != oldValue else { return }
      thread.send(number, isReading ? .resume : .pause)
      if isReading, !kept.isEmpty || endCode != nil { socket?.loop.post { [self] in deliverKept() } }
    }
  }

  private func deliverKept() {
    guard isReading, !isClosed else { return }
    if !kept.isEmpty { exchange(&kept, with: []).withSpan { socket?.linkReceived($0) } }
    if kept.isEmpty, isReading, let code = endCode { socket?.linkEnded(errno: code) }
  }

  func send(_ bytes: ByteSpan) -> Int {
    let count = min(bytes.count, Limits.IOThread.windowBytes - unsentBytes)
    guard count > 0, !isReturning else {
      isSenderBlocked = true
      errno = EAGAIN
      return -1
    }
    unsentBytes += count
    thread.send(number, bytes.extracting(..<count))
    return count
  }

  /// A thread that returns the connection may have forgotten it already, so `comeBack` then ends the direction.
  func finishSending() {
    isFinished = true
    if !isReturning { thread.send(number, .end) }
  }

  func close() {
    guard !isClosed else { return }
    isClosed = true
    thread.send(number, .close)
  }

  func handle(_ event: CarriedEvents.Event, _ bytes: ByteSpan) {
    guard !isClosed else { return }
    unsentBytes -= event.taken
    if isSenderBlocked, !isReturning, unsentBytes < Limits.IOThread.windowBytes / 2 {
      isSenderBlocked = false
      socket?.linkHasSpace()
    }
    switch event.kind {
    case .bytes where isReading && kept.isEmpty: socket?.linkReceived(bytes)
    case .bytes: kept.append(contentsOf: bytes)
    // After an error nothing can be sent either. So it is reported even while nobody reads.
    case .end where event.count != 0 || isReading && kept.isEmpty: socket?.linkEnded(errno: Int32(event.count))
    case .end: endCode = Int32(event.count)
    default: break
    }
  }

  /// Asks the thread for the connection. Until it comes, nothing more can be sent. A connection that is ending stays with its thread.
  func giveBack() {
    guard !isReturning, !isFinished, !isClosed else { return }
    isReturning = true
    thread.send(number, .giveBack)
  }

  func comeBack(_ moved: CarriedEvents.Moved) {
    // These bytes are decrypted already. They may close the connection. Leave nothing for a `deliverKept` that is still posted.
    let endCode: Int32? = endCode.take()
    if !isClosed, !kept.isEmpty { exchange(&kept, with: []).withSpan { socket?.linkReceived($0) } }
    guard !isClosed, let socket else {
      localNetwork.value.close(moved.descriptor)
      return
    }
    socket.takeDescriptor(moved.descriptor)
    returned(moved.tls)
    if isFinished {
      if let tls = moved.tls {
        tls.close()
        _ = socket.send(tls.output)
      }
      socket.finishSending()
    }
    if let endCode { socket.linkEnded(errno: endCode) }
    // Also if the sender is not blocked: the TLS session may have output of its own, for which the thread no longer waits.
    socket.linkHasSpace()
  }
}
