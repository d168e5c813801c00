import Synchronization

/// What the stream of a running watch shares with its `WatchMonitor`.
final class WatchState: Sendable {
  struct Stream: Sendable {
    let call: CallStream
    let scope: CancellationScope
    let acceptsProgressRequests: Bool
    /// When the stream was opened, or last delivered events. Nil while the consumer is receiving some.
    var quietSince: ContinuousClock.Instant? = .now
  }

  private struct State {
    var position: WatchPosition
    var stream: Stream?
    var nextStream: Latch = Latch()
  }

  private let state: Mutex<State>

  init(_ position: WatchPosition) { state = Mutex(State(position: position)) }

  /// All events before it have been delivered.
  var position: WatchPosition { state.withLock { $0.position } }
  var stream: Stream? { state.withLock { $0.stream } }
  /// Opens when another stream has been opened.
  var nextStream: Latch { state.withLock { $0.nextStream } }

  /// - Parameter header: of a linearizable read that began after the stream was created.
  func open(_ stream: Stream, checkedBy header: Etcdserverpb_ResponseHeader) throws {
    try state.withLock { state in
      try state.position.check(header)
      state.stream = stream
      return exchange(&state.nextStream, with: Latch())
    }.open()
  }

  /// Returns whether a stream was open.
  func closeStream() -> Bool { state.withLock { $0.stream.take() != nil } }

  /// From here until `advance`, the stream cannot be interrupted, because that would lose the events.
  func beginDelivery() throws {
    try state.withLock { state in
      guard state.stream != nil else { throw CancellationError() }
      state.stream?.quietSince = nil
    }
  }

  func advance(to position: WatchPosition) {
    state.withLock { state in
      state.position = position
      if state.stream?.quietSince == nil { state.stream?.quietSince = .now }
    }
  }

  /// Removes the stream and returns it, unless it has been opened or has delivered events after this time.
  func takeStream(ifQuietSince time: ContinuousClock.Instant) -> Stream? {
    state.withLock { $0.stream?.quietSince.map { $0 <= time } == true ? $0.stream.take() : nil }
  }
}
