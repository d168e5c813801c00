import Synchronization

/// How far one attempt of a call has come. The request and its timer change it under one lock, so that a request is never both sent and reported as unsent.
final class AttemptProgress: Sendable {
  enum Stage: Sendable {
    case connecting
    case abandoned
    case sent(at: ContinuousClock.Instant)
    /// It was sent, and has timed out.
    case expired
    case established
  }

  private let state: Mutex<Stage> = Mutex(.connecting)

  var stage: Stage { state.withLock { $0 } }
  var isEstablished: Bool { if case .established = stage { true } else { false } }

  /// False if the attempt has been abandoned, and the request must not be sent.
  func beginSending() -> Bool { leaveConnecting(for: .sent(at: .now)) }

  /// False if the request has been sent already.
  func abandon() -> Bool {
    if case .abandoned = stage { true } else { leaveConnecting(for: .abandoned) }
  }

  /// False if the attempt has timed out. Another one may have begun, so this one must deliver nothing.
  func establish() -> Bool { leaveSent(for: .established) }

  /// False if the stream has been established, and no timeout applies any more.
  func expire() -> Bool { abandon() || leaveSent(for: .expired) }

  private func leaveSent(for next: Stage) -> Bool {
    state.withLock {
      switch ($0, next) {
      case (.sent, _), (.established, .established): $0 = next
      default: return false
      }
      return true
    }
  }

  private func leaveConnecting(for next: Stage) -> Bool {
    state.withLock {
      guard case .connecting = $0 else { return false }
      $0 = next
      return true
    }
  }
}
