import EtcdBase

/// The common state of a request and its reply, on the server (`Exchange`) and on the client (`Call`): received headers, unsent
/// body bytes, and the progress of both directions.
package class MessageStream: Listed {
  /// Received header fields. The subclasses hold the pseudo-header fields.
  package internal(set) final var headers = HeaderList()
  /// Received trailers.
  package internal(set) final var trailers = HeaderList()
  /// The connection keeps these fields too, and gives them to other streams.
  var sharesFields = false
  /// The HTTP/2 stream; 0 under HTTP/1.1.
  package internal(set) var id: Int32 = 0
  /// The reply's HTTP status; 0 before its head.
  package internal(set) final var status: Int = 0
  /// The request's method is HEAD (clients only).
  var isHead: Bool = false

  /// Body bytes that are not framed yet. HTTP/2 only: HTTP/1.1 writes straight to the connection.
  let pending = OutputBuffer()
  /// Trailers to send after the body.
  var trailersOut: TrailersOut = .none
  /// We have sent our head.
  package internal(set) var didSendHead = false
  /// Our direction is complete. Nothing more may be written.
  package internal(set) var didFinish = false
  /// The peer's head is complete. Further fields are trailers.
  package internal(set) var didReceiveHead = false
  /// The peer's direction is complete.
  package internal(set) var didReceiveAll = false
  /// No further event comes and nothing can be written.
  package internal(set) var isClosed = true
  /// The producer must wait for the drained event.
  var isBlocked = false
  /// HTTP/2 only.
  var h2 = H2StreamState()
  /// Bytes that the handler received and has not reported with `consumed`.
  var unconsumed = 0
  /// Body bytes received and sent so far.
  package internal(set) var receivedBytes = 0
  package internal(set) var sentBytes = 0
  /// Among the live streams of its connection; -1 if it is not one of them.
  package var place = -1

  enum TrailersOut {
    case none
    case grpcOK
    case fields(HeaderList)
  }

  /// True if body bytes may be written now. If false, wait for the drained event: bytes written before it are kept, beyond the
  /// stream's limit.
  package final var hasSpace: Bool {
    if pending.count < Limits.HTTP2.streamOutputHighWaterBytes { return true }
    isBlocked = true
    return false
  }

  /// Prepares the object for another request. Keeps its buffers.
  func reset() {
    if sharesFields {
      (headers, trailers, sharesFields) = (HeaderList(), HeaderList(), false)
    } else {
      headers.removeAll()
      if !trailers.isEmpty { trailers.removeAll() }
    }
    pending.removeAll()
    trailersOut = .none
    id = 0
    status = 0
    isHead = false
    didSendHead = false
    didFinish = false
    didReceiveHead = false
    didReceiveAll = false
    isClosed = false
    isBlocked = false
    h2 = H2StreamState()
    unconsumed = 0
    receivedBytes = 0
    sentBytes = 0
    place = -1
  }
}

/// What `H2Session` keeps for each stream.
struct H2StreamState {
  /// Body bytes that the peer accepts now. Below zero after it has made its windows smaller.
  var sendWindow = 0
  var receiveWindow = H2ReceiveWindow()
  /// Received body bytes still to come according to `content-length`; -1 without one.
  var bodyRemaining = -1
  /// See `GRPC.plainMessageBytes`.
  var firstMessageBytes: Int = 0
  /// The peer knows of the stream.
  var isOpen = false
  /// The stream is in the queue of those that may send.
  var isQueued = false
  /// Our last frame is written.
  var didSendEnd = false
  /// A reset is to be sent. Frames that still arrive are ignored.
  var isResetting = false
  /// The response is complete, and the next flush resets the stream unless the end of the request arrives first.
  var owesReset: Bool = false
  /// The bytes that the connection has counted for this stream: in `pending`, and elsewhere.
  var accountedPending: Int = 0
  var accountedOther: Int = 0

  var heldBytes: Int { accountedPending + accountedOther }
}

/// Closed streams, kept to reuse their memory.
struct SpareStreams<Stream: MessageStream> {
  let limit: Int
  var all: [Stream] = []

  /// A stream that nobody else refers to any more.
  mutating func take() -> Stream? {
    while var stream = all.popLast() {
      if isKnownUniquelyReferenced(&stream) { return stream }
    }
    return nil
  }

  mutating func keep(_ stream: Stream) {
    // Discard unsent bytes, so that the next request does not send them.
    stream.pending.removeAll()
    if all.count < limit { all.append(stream) }
  }
}
