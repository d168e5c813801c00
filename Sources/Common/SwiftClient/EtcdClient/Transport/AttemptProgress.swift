import Synchronization

/// How far one attempt of a call has come. The request and its call change it under one lock, so that a request is never both sent and reported as unsent.
final class AttemptProgress: Sendable {
  enum Stage: Sendable, Equatable {
    case connecting
    case abandoned
    case sent(at: ContinuousClock.Instant)
    /// It was sent, and its call no longer waits for it.
    case expired
    case established
  }

  /// Overlapping attempts share a permit. Only the attempt that takes it may send a write or establish a stream.
  final class Permit: Sendable {
    private let isTaken: Atomic<Bool> = Atomic(false)

    fileprivate func take() -> Bool { !isTaken.exchange(true, ordering: .sequentiallyConsistent) }
  }

  private let state: Mutex<Stage> = Mutex(.connecting)
  private let hasHeaders: Atomic<Bool> = Atomic(false)
  private let permit: Permit
  private let isWrite: Bool
  private let lastSendTime: ContinuousClock.Instant

  init(_ permit: Permit, isWrite: Bool, sendingUntil lastSendTime: ContinuousClock.Instant) {
    self.permit = permit
    self.isWrite = isWrite
    self.lastSendTime = lastSendTime
  }

  var stage: Stage { state.withLock { $0 } }
  var isEstablished: Bool { stage == .established }
  var isSent: Bool { ![.connecting, .abandoned].contains(stage) }
  var holdsPermit: Bool { isWrite ? isSent : isEstablished }
  var hasResponseBegun: Bool { hasHeaders.load(ordering: .relaxed) }

  func noteResponse() { hasHeaders.store(true, ordering: .relaxed) }

  /// False if the request must not be sent.
  func beginSending() -> Bool {
    state.withLock { stage in
      guard stage == .connecting else { return false }
      let now = ContinuousClock.now
      stage = now < lastSendTime && (!isWrite || permit.take()) ? .sent(at: now) : .abandoned
      return stage != .abandoned
    }
  }

  /// False if the attempt has expired or another one was established first. It must then deliver nothing.
  func establish() -> Bool {
    state.withLock { stage in
      if case .sent = stage { stage = permit.take() ? .established : .expired }
      return stage == .established
    }
  }

  /// Prevents any further step. An established stream stays established.
  func stop() {
    state.withLock { stage in
      if stage == .connecting { stage = .abandoned }
      if case .sent = stage { stage = .expired }
    }
  }
}
