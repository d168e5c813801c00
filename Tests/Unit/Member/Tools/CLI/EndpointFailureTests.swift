import EtcdBase
import EtcdEvent
import EtcdWire
import Testing

@testable import EtcdCLI
@testable import EtcdInternalClient

/// Answers the first bytes of each connection with fixed ones, then hangs up.
private final class BriefServer: SocketDelegate {
  let listener: Listener
  private var sockets: [Socket] = []
  private let answer: (ByteSpan) -> Bytes?

  /// `answer` nil: says nothing and stays.
  init(_ loop: EventLoop, _ answer: @escaping (ByteSpan) -> Bytes?) throws {
    self.answer = answer
    listener = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    listener.onAccept = { [unowned self] socket in
      sockets.append(socket)
      socket.delegate = self
      socket.resumeReading()
    }
    listener.start()
  }

  var endpoint: String { "127.0.0.1:\(listener.address.port)" }

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    guard let reply = answer(bytes) else { return }
    let output = OutputBuffer()
    reply.withSpan { output.append($0) }
    _ = socket.send(output)
    socket.close()
  }
  func socketWritable(_ socket: Socket) {}
  func socketEnded(_ socket: Socket, errno: Int32) { socket.close() }
}

@Suite struct EndpointFailureTests {
  private let loop = EventLoop()

  /// A handshake's alert, as a server of TLS sends it.
  private static let alert: Bytes = [21, 3, 3, 0, 2, 2, 40]
  private static func isTLS(_ bytes: ByteSpan) -> Bool { bytes.first == 22 }

  /// What a call is told that has `span` to find a connection.
  private func failure(_ endpoints: [String], within span: TimeSpan) throws -> RPCFailure? {
    var settings = ClientSettings(endpoints: endpoints)
    settings.failsFast = true
    let client = try Client(loop, settings)
    var result: Result<PutResponse, RPCFailure>?
    client.call(EtcdRPC.put, PutRequest(key: [1]), deadline: loop.now + span) { result = $0 }
    let limit = loop.now + .seconds(10)
    while result == nil, loop.now < limit {
      loop.post {}
      loop.turn(waits: false)
    }
    guard case .failure(let failure)? = result else { return nil }
    return failure
  }

  @Test func `a member may still be starting where nobody listens: the call waits, and says so at its end`()
    throws
  {
    let failure = try #require(try failure(["127.0.0.1:1"], within: .milliseconds(500)))
    #expect(failure.unusable.map(\.cause) == [.refused] && failure.isPastDeadline)
    #expect(
      failure.explained.hasPrefix(
        """
        context deadline exceeded
          127.0.0.1:1: nobody listens there: start the member, or name another one with --endpoints (dial tcp
        """))
  }

  @Test func `a port that wants TLS is told at once, whether it says so, sends an alert or hangs up`() throws {
    let answers: [(ByteSpan) -> Bytes?] = [
      { Self.isTLS($0) ? Self.alert : Bytes() }, { _ in Self.alert },
      { _ in "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n".bytes },
    ]
    for answer in answers {
      let server = try BriefServer(loop, answer)
      let failure = try #require(try failure([server.endpoint], within: .seconds(9)))
      #expect(failure.unusable.map(\.cause) == [.wantsTLS])
    }
  }

  @Test func `a wrong or missing port is told at once; an endpoint that may mend is waited for`() throws {
    let page = try BriefServer(loop) { _ in "HTTP/1.1 200 OK\r\n\r\n".bytes }
    let found = try #require(try failure([page.endpoint, "127.0.0.1"], within: .seconds(9)))
    #expect(found.unusable.map(\.cause) == [.notGRPC, .malformed])
    #expect(found.unusable.map(\.endpoint) == [page.endpoint, "127.0.0.1"])
    let silent = try BriefServer(loop) { _ in nil }
    let mixed = try #require(try failure([silent.endpoint, "127.0.0.1"], within: .milliseconds(500)))
    #expect(mixed.unusable.map(\.cause) == [.silent, .malformed])
  }
}
