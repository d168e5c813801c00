import EtcdBase
import EtcdHTTP
import EtcdWire

/// One HTTP request or gRPC call, with all of its response that has arrived.
final class Stream: CallHandler {
  let attempt: Attempt
  private(set) var status: Int = 0
  private(set) var headers: HeaderList = HeaderList()
  private(set) var body: Bytes = []
  private(set) var isOver: Bool = false
  /// Nil while the stream is open, and after a complete response without a gRPC error.
  private(set) var failure: Failure?
  var call: Call?
  let isGRPC: Bool
  private var withheldBytes: Int = 0

  /// A client that has stopped reading does not reopen the flow-control window.
  var isReading: Bool = true {
    didSet { if isReading { call?.consumed(exchange(&withheldBytes, with: 0)) } }
  }

  init(_ attempt: Attempt, isGRPC: Bool) {
    self.attempt = attempt
    self.isGRPC = isGRPC
  }

  func send(_ message: some WireMessage) { call?.sendMessage(message.encoded()) }

  /// A stream of the JSON API has a message in each line.
  var hasMessage: Bool { isGRPC ? body.count >= 5 && body.count >= 5 + messageLength : body.contains(10) }
  private var messageLength: Int { body[1..<5].reduce(0) { $0 << 8 | Int($1) } }

  func takeMessage<Message: WireMessage>() -> Message? {
    guard hasMessage else { return nil }
    let end = 5 + messageLength
    guard let message = try? Message(decoding: body[5..<end]) else {
      finding("\(attempt) gets a message that cannot be decoded")
    }
    body.removeFirst(end)
    return message
  }

  /// Ends the stream if the line is an error.
  func takeLine<Message: JSONMessage>() -> Message? {
    guard let lineEnd = body.firstIndex(of: 10) else { return nil }
    let line = Bytes(body[..<lineEnd])
    body.removeFirst(lineEnd + 1)
    guard status == 200, !line.starts(with: #"{"error""#.utf8) else {
      let message = (try? JSONValue(parsing: line))?["error"]?["message"]?.string
      end(Failure(code: 14, message ?? "HTTP \(status)", attempt))
      return nil
    }
    guard let message = try? Message(json: Bytes(line.dropFirst(#"{"result":"#.count).dropLast())) else {
      finding("\(attempt) gets invalid JSON: \(String(utf8: line.prefix(200)))")
    }
    return message
  }

  func cancel() { end(Failure(.gaveUp)) }

  func end(_ failure: Failure?) {
    guard !exchange(&isOver, with: true) else { return }
    self.failure = failure
    call.take()?.cancel()
  }

  // MARK: CallHandler

  func callBegan(_ call: Call) {
    status = call.status
    headers = call.headers
    attempt.isAnsweredByMember = headers.contains("x-etcd-member")
  }

  func callBody(_ call: Call, _ bytes: ByteSpan) {
    body += bytes
    if isReading { call.consumed(bytes.count) } else { withheldBytes += bytes.count }
  }

  func callEnded(_ call: Call) {
    self.call = nil
    guard isGRPC, call.grpcStatus.code != 0 else { return end(nil) }
    let isUnsent = call.headers.has("x-etcd-unsent", "true") || call.trailers.has("x-etcd-unsent", "true")
    end(Failure(code: call.grpcStatus.code, call.grpcStatus.message, isUnsent: isUnsent, attempt))
  }

  func callFailed(_ call: Call, _ failure: CallFailure) {
    self.call = nil
    if case .malformed(let problem) = failure { finding("\(attempt) gets a malformed response: \(problem)") }
    end(Failure(failure == .notProcessed ? .unsent : .broken))
  }
}
