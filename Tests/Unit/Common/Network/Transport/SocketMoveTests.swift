import EtcdBase
import EtcdEvent
import EtcdSettings
import EtcdTLS
import Foundation
import Glibc
import Testing

@testable import EtcdTransport

/// Single moves of a socket between the loop and an I/O thread, each in a state that load produces only by chance.
@Suite struct SocketMoveTests {
  /// One end of a connection. Like the product's connections, it sends only when it has new output or is told that there is space.
  private final class End: SocketDelegate {
    let socket: Socket
    private(set) var tls: TLSSession?
    private(set) var link: ThreadLink?
    private(set) var received: Bytes = []
    private(set) var endCode: Int32?
    let output: OutputBuffer = OutputBuffer()

    init(_ loop: EventLoop, _ descriptor: Int32, _ tls: TLSSession?) {
      socket = Socket(loop, descriptor, peer: .unix(""))
      self.tls = tls
      socket.delegate = self
      socket.resumeReading()
    }

    deinit { socket.close() }

    func send(_ bytes: Bytes) {
      output.append(bytes)
      socketWritable(socket)
    }

    /// Does nothing while ciphertext waits, as `Connection.move`.
    func move(to thread: IOThread) {
      guard link == nil, tls?.output.isEmpty ?? true else { return }
      link = thread.carry(socket, tls: tls.take()) { [unowned self] tls in
        link = nil
        self.tls = tls
      }
    }

    func socketWritable(_ socket: Socket) {
      guard let tls else {
        _ = socket.send(output)
        return
      }
      while socket.send(tls.output) == .all, !output.isEmpty {
        guard (try? tls.send(output, limit: 16_384)) != nil else { return socketEnded(socket, errno: EPROTO) }
      }
    }

    func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
      guard let tls else { return received.append(contentsOf: bytes) }
      do { try tls.receive(bytes) { received.append(contentsOf: $0) } } catch { endCode = EPROTO }
      _ = socket.send(tls.output)
    }

    func socketEnded(_ socket: Socket, errno: Int32) { endCode = endCode ?? errno }
  }

  /// A connection whose `near` end moves.
  private final class Pair {
    let loop: EventLoop = EventLoop()
    let thread: IOThread
    let near: End
    let far: End
    /// While set, the thread's events wait for `thread.receive`.
    private var holdsEvents: Bool = false
    private var watch: WakeWatch?
    private let ticker: EtcdEvent.Timer

    init(isSecure: Bool) throws {
      var pair: [Int32] = [0, 0]
      try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue), 0, &pair) == 0)
      let sessions: (server: TLSSession, client: TLSSession)? = isSecure ? try Self.sessions() : nil
      near = End(loop, pair[0], sessions?.server)
      far = End(loop, pair[1], sessions?.client)
      let wake = Wake()
      thread = IOThread(loopWake: wake)
      ticker = EtcdEvent.Timer(loop) {}
      ticker.every(.milliseconds(10))
      watch = wake.watch(on: loop) { [unowned self] in
        if holdsEvents { holdsEvents = false } else { thread.receive() }
      }
      try far.tls?.start()
      far.send([])
      try #require(runs { near.tls?.isEstablished ?? true })
    }

    deinit { thread.stop() }

    private static func sessions() throws -> (server: TLSSession, client: TLSSession) {
      let directory = FileManager.default.temporaryDirectory.appendingPathComponent("io-\(UUID().uuidString)")
      defer { try? FileManager.default.removeItem(at: directory) }
      let server = try TLSContext(
        .server, SelfSigned.settings(in: directory.path, hosts: ["127.0.0.1"], forClientsToo: false))
      var settings = TLSSettings()
      settings.insecureSkipVerify = true
      return (server.session(host: ""), try TLSContext(.client, settings).session(host: ""))
    }

    func runs(until isDone: () -> Bool) -> Bool {
      let end = loop.now + .seconds(10)
      while loop.now < end, !isDone() {
        thread.flush()
        loop.turn(waits: true)
      }
      return isDone()
    }

    /// Runs until the thread has events for the loop, and leaves them to the caller.
    func awaitEvents() throws {
      holdsEvents = true
      try #require(runs { !holdsEvents })
    }

    /// Sends from `near` until the kernel is full and the thread holds output too. Returns what was sent.
    func fillThread() throws -> Bytes {
      far.socket.pauseReading()
      near.move(to: thread)
      var sent = Bytes()
      // The kernel takes a few hundred kilobytes. Each answer of `far` shows that the thread has tried to send the last piece.
      for _ in 0..<200 where near.socket.carriedBytes < Limits.IOThread.windowBytes / 2 {
        let piece = Bytes(SocketMoveTests.large.prefix(16_000))
        near.send(piece)
        sent += piece
        thread.flush()
        let count: Int = near.received.count
        far.send([0])
        try #require(runs { near.received.count > count })
      }
      try #require(near.output.isEmpty && near.socket.carriedBytes >= Limits.IOThread.windowBytes / 2)
      return sent
    }
  }

  /// More than the kernel and a thread take.
  private static let large: Bytes = Array(repeating: Bytes(0...250), count: 4_000).reduce(into: []) { $0 += $1 }

  @Test(arguments: [false, true], [false, true])
  func `unsent output and unread input survive a move`(isSecure: Bool, isToThread: Bool) throws {
    let pair = try Pair(isSecure: isSecure)
    let near: End = pair.near
    let far: End = pair.far
    if !isToThread { near.move(to: pair.thread) }
    for end in [near, far] {
      end.socket.pauseReading()
      end.send(Self.large)
      try #require(!end.output.isEmpty)
    }
    if isToThread { near.move(to: pair.thread) } else { near.link?.giveBack() }
    far.socket.resumeReading()
    #expect(
      pair.runs {
        if isToThread { near.move(to: pair.thread) }
        return far.received.count == Self.large.count && (near.link != nil) == isToThread
      }, "\(far.received.count) bytes arrived")
    #expect(near.received.isEmpty)
    near.socket.resumeReading()
    #expect(pair.runs { near.received.count == Self.large.count }, "\(near.received.count) bytes arrived")
    let isIntact: Bool = near.received == Self.large && far.received == Self.large
    #expect(isIntact)
  }

  @Test(arguments: [false, true])
  func `input that waited on the way is delivered once when reading resumes during the return`(isSecure: Bool)
    throws
  {
    let pair = try Pair(isSecure: isSecure)
    pair.near.move(to: pair.thread)
    pair.far.send([1, 2])
    try pair.awaitEvents()
    pair.near.socket.pauseReading()
    pair.thread.receive()
    pair.near.link?.giveBack()
    try pair.awaitEvents()
    pair.near.socket.resumeReading()
    pair.thread.receive()
    try #require(pair.near.link == nil)
    pair.far.send([3])
    #expect(pair.runs { pair.near.received.last == 3 })
    #expect(pair.near.received == [1, 2, 3] && pair.near.endCode == nil)
  }

  @Test(arguments: [false, true], [false, true])
  func `the end of the output follows its last byte during a return`(isSecure: Bool, endsFirst: Bool) throws {
    let pair = try Pair(isSecure: isSecure)
    let sent: Bytes = try pair.fillThread()
    if endsFirst { pair.near.socket.finishSending() }
    pair.near.link?.giveBack()
    if !endsFirst { pair.near.socket.finishSending() }
    pair.far.socket.resumeReading()
    #expect(pair.runs { pair.far.endCode == 0 })
    #expect(pair.far.received.count == sent.count && pair.far.tls?.isPeerClosed != false)
    #expect(pair.runs { (pair.near.link != nil) == endsFirst })
  }

  @Test(arguments: [false, true])
  func `the output ends although the thread has already returned the socket`(isSecure: Bool) throws {
    let pair = try Pair(isSecure: isSecure)
    pair.near.move(to: pair.thread)
    pair.near.link?.giveBack()
    try pair.awaitEvents()
    pair.near.socket.finishSending()
    pair.thread.receive()
    #expect(pair.runs { pair.far.endCode == 0 })
  }

  @Test(arguments: [false, true])
  func `a client that closes its direction still gets the output of a closed connection`(isSecure: Bool) throws
  {
    let pair = try Pair(isSecure: isSecure)
    let sent: Bytes = try pair.fillThread()
    pair.near.socket.close()
    pair.thread.flush()
    // A second socket on the same thread shows when the thread has handled everything before.
    func awaitThread() throws {
      let probe = End(pair.loop, socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0), nil)
      probe.socket.pauseReading()
      probe.move(to: pair.thread)
      probe.link?.giveBack()
      try #require(pair.runs { probe.link == nil })
    }
    try awaitThread()
    pair.far.socket.finishSending()
    try awaitThread()
    pair.far.socket.resumeReading()
    #expect(pair.runs { pair.far.endCode == 0 })
    #expect(pair.far.received.count == sent.count)
  }
}
