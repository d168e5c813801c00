import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire

/// The options of a call.
package struct RPCOptions {
  /// The time to give up; nil for never.
  package var deadline: Instant?
  /// The member refuses or ends the call if it knows no leader.
  package var requiresLeader = false
  /// A larger reply is refused as soon as its length is known, before its bytes are kept.
  package var receiveBytes = Limits.Client.receiveBytes
  /// Further metadata, such as another caller's token.
  package var metadata = HeaderList()
  package init(
    deadline: Instant? = nil, requiresLeader: Bool = false, receiveBytes: Int = Limits.Client.receiveBytes,
    metadata: HeaderList = HeaderList()
  ) {
    self.deadline = deadline
    self.requiresLeader = requiresLeader
    self.receiveBytes = receiveBytes
    self.metadata = metadata
  }
}

/// One call to an endpoint, made by `Client.open`.
///
/// Waits for a connection until its deadline. Is repeated only if the server has certainly not seen it.
package final class RPC {
  package let method: EtcdWire.Method
  package let options: RPCOptions
  private let onMessage: (ByteSpan) -> Void
  /// Gets nil for success. Set to nil after the call.
  private var onEnd: ((RPCFailure?) -> Void)?

  private unowned let client: Client
  private var call: Call?
  /// Nil in a proxy, whose probes choose among an endpoint's addresses.
  weak var channel: Channel?
  private var deframer: GRPCDeframer
  /// Messages, kept until the server replies, so that the call can be repeated.
  private var outbox: [Bytes] = []
  private var outboxBytes: Int = 0
  private var isFinished = false
  private var hasBegun = false
  private var timer: Timer?
  /// While set, the flow-control window is not reopened, so at most one more window of responses arrives.
  package var isPaused: Bool = false {
    didSet { if oldValue, !isPaused { call?.consumed(exchange(&withheldBytes, with: 0)) } }
  }
  private var withheldBytes: Int = 0

  init(
    _ client: Client, _ method: EtcdWire.Method, _ options: RPCOptions,
    onMessage: @escaping (ByteSpan) -> Void, onEnd: @escaping (RPCFailure?) -> Void
  ) {
    self.client = client
    self.method = method
    self.options = options
    deframer = GRPCDeframer(limit: options.receiveBytes)
    self.onMessage = onMessage
    self.onEnd = onEnd
  }

  package var isOver: Bool { onEnd == nil }
  /// It has no connection yet.
  var isWaiting: Bool { call == nil }

  /// Bytes of messages that the server has not taken yet, or that are kept for another attempt.
  package var heldBytes: Int { outboxBytes + (call?.unsentBytes ?? 0) }

  /// Sends a message, or queues it until there is a connection.
  package func send(_ message: some WireMessage) { send(message.encoded()) }

  package func send(_ message: Bytes) {
    guard !isOver, !isFinished else { return }
    if !hasBegun {
      outbox.append(message)
      outboxBytes += message.count
    }
    call?.sendMessage(message)
  }

  /// No further message will be sent.
  package func finish() {
    isFinished = true
    call?.finish()
  }

  /// Ends the call. `onEnd` is not called.
  package func cancel() {
    guard !isOver else { return }
    client.forget(self)
    abandon()
  }

  // MARK: Called by `Client`

  /// Ends the call without using its client, which may be in the middle of its deinitializer.
  func abandon() {
    onEnd = nil
    let call = call
    release()
    call?.cancel()
  }

  func startTimer(_ loop: EventLoop) {
    guard let deadline = options.deadline else { return }
    timer = Timer(loop, after: max(.zero, deadline - loop.now)) { [weak self] in self?.deadlinePassed() }
  }

  private func deadlinePassed() {
    guard let call = call.take() else { return foundNoConnection() }
    _ = channel?.leaveAddress()
    call.cancel()
    end(RPCFailure(RPCStatus(.deadlineExceeded, "context deadline exceeded"), isPastDeadline: true))
  }

  func end(_ failure: RPCFailure?) {
    let done: ((RPCFailure?) -> Void)? = onEnd.take()
    release()
    client.forget(self)
    if let failure, let channel { client.longLivedBalancer?.callFailed(on: channel, failure) }
    done?(failure)
  }

  private func release() {
    timer = nil
    call = nil
    (outbox, outboxBytes) = ([], 0)
  }
}

// Called by the router.
extension RPC {
  /// Returns false if the connection accepts no new calls.
  package func open(on connection: any CallConnection) -> Bool {
    var metadata: HeaderList = options.metadata
    metadata.add("client-api-version", etcdAPIVersion)
    if options.requiresLeader { metadata.add("hasleader", "true") }
    if !client.token.isEmpty, method != EtcdRPC.authenticate.method { metadata.add("token", client.token) }
    let timeout: TimeSpan? = options.deadline.map { max(.zero, $0 - client.now) }
    guard let opened = connection.open(method.path, timeout: timeout, metadata: metadata, self) else {
      return false
    }
    call = opened
    client.contact?.called(on: connection, at: client.now)
    for message in outbox { opened.sendMessage(message) }
    if isFinished { opened.finish() }
    return true
  }

  /// It is a read without a reply so far, so `reopen` is safe.
  package var isUnansweredRead: Bool { !hasBegun && method == EtcdRPC.rangeOnce.method }

  /// Sends the call again, wherever the router chooses.
  package func reopen() {
    call.take()?.cancel()
    client.router.open(self)
  }

  /// Fails the call, so that its owner opens it again at another endpoint.
  func interrupt() {
    call.take()?.cancel()
    end(RPCFailure(RPCStatus(.unavailable, "the endpoint has stopped responding")))
  }

  /// Ends the call as at its deadline. Tools search for this text.
  func foundNoConnection() {
    unreachable(RPCStatus(.deadlineExceeded, "latest balancer error: \(client.router.reasonToWait)"))
  }

  /// No endpoint could be reached in time.
  package func unreachable(_ status: RPCStatus) {
    guard !isOver else { return }
    end(
      RPCFailure(
        status, isPastDeadline: status.code == .deadlineExceeded, unusable: client.router.endpointFailures,
        isUnsent: true))
  }
}

extension RPC: CallHandler {
  package func callBegan(_ call: Call) {
    guard call === self.call else { return }
    hasBegun = true
    (outbox, outboxBytes) = ([], 0)
  }

  package func callBody(_ call: Call, _ bytes: ByteSpan) {
    guard call === self.call else { return }
    if isPaused { withheldBytes += bytes.count } else { call.consumed(bytes.count) }
    do throws(GRPC.Fault) {
      try deframer.receive(bytes) { message in
        if !isOver { onMessage(message) }
      }
    } catch {
      self.call = nil
      call.cancel()
      end(RPCFailure(RPCStatus(error)))
    }
  }

  package func callEnded(_ call: Call) {
    guard call === self.call else { return }
    let fault = call.grpcStatus
    if fault.code == 0 { return end(nil) }
    // The member may notice our deadline before we do, and end the call with the same status.
    let isLate = options.deadline.map { client.now >= $0 } ?? false
    var failure: RPCFailure = RPCFailure(RPCStatus(fault), isPastDeadline: isLate)
    if failure.status.code == .unknown, client.settings.restoresErrorCodes,
      let known = RPCStatus.table.first(where: failure.means)
    {
      failure.status = known
    }
    let hint: String? = call.trailers[RPCFailure.hintField] ?? call.headers[RPCFailure.hintField]
    failure.hint = hint.map { String(utf8: PercentEncoding.lenientlyDecoded($0.bytes)) }
    failure.isUnsent = call.headers.has(GRPC.unsentField, "true")
    if isLate || failure.status.blamesServer { failure.hasOtherAddress = channel?.leaveAddress() ?? false }
    end(failure)
  }

  package func callFailed(_ call: Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    self.call = nil
    if failure == .notProcessed, !hasBegun, !client.router.isClosed { return client.router.open(self) }
    end(RPCFailure(RPCStatus(failure)))
  }
}
