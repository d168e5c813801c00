import EtcdBase
import EtcdHTTP

/// A gRPC client with an HTTP/2 connection to a handler, without a socket.
package final class MemoryGRPCClient {
  private let client: ClientConnection
  private let server: ServerConnection
  private let now = Instant(nanoseconds: 1)

  package init(_ handler: any ExchangeHandler) {
    server = ServerConnection(ServerContext(handler: handler), now: now)
    client = ClientConnection(.http2, now: now)
  }

  deinit {
    client.connectionLost()
    server.connectionLost()
  }

  /// One call and what came back so far.
  package final class Reply: CallHandler {
    package fileprivate(set) var messages: [Bytes] = []
    /// The gRPC status; nil while the call is open.
    package private(set) var status: GRPC.Fault?
    fileprivate var call: Call?
    private var deframer = GRPCDeframer(limit: Limits.Request.replyBytes)

    package func callBegan(_ call: Call) {}
    package func callBody(_ call: Call, _ bytes: ByteSpan) {
      do throws(GRPC.Fault) { try deframer.receive(bytes) { messages.append(Bytes($0)) } } catch {
        status = error
      }
      call.consumed(bytes.count)
    }
    package func callEnded(_ call: Call) { status = call.grpcStatus }
    package func callFailed(_ call: Call, _ failure: CallFailure) {
      status = GRPC.Fault(code: 14, message: "\(failure)")
    }
    package func callDrained(_ call: Call) {}
  }

  /// Begins a call with one message, which is also the last one unless `staysOpen`.
  package func call(_ path: String, _ message: Bytes, staysOpen: Bool = false) -> Reply {
    let reply = Reply()
    reply.call = client.open(.grpc(path, authority: "h"), reply)
    reply.call?.sendMessage(message)
    if !staysOpen { reply.call?.finish() }
    run()
    return reply
  }

  /// Another message of a call that stays open.
  package func send(_ message: Bytes, on reply: Reply) {
    reply.call?.sendMessage(message)
    run()
  }

  /// Moves bytes until both sides are quiet.
  package func run() {
    var isQuiet = false
    while !isQuiet {
      isQuiet = true
      while client.flush() {
        isQuiet = false
        move(client.output) { server.receive($0, at: now) }
      }
      while server.flush() {
        isQuiet = false
        move(server.output) { client.receive($0, at: now) }
      }
    }
  }

  private func move(_ output: OutputBuffer, _ receive: (ByteSpan) -> Void) {
    let bytes = output.writer.bytes
    output.removeAll()
    bytes.withSpan(receive)
  }
}
