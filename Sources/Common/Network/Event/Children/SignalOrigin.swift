import Glibc
import Synchronization

/// Tells a signal that the terminal has sent to a whole process group from one that a process has sent. The event loop drops that fact.
enum SignalOrigin {
  private typealias Handler = @convention(c) (Int32) -> Void

  /// The address of the event loop's handler, which is the same for all signals.
  private static let loopHandler: Atomic<UInt> = Atomic(0)
  /// One bit for each signal that a process has sent.
  private static let sentByProcess: Atomic<UInt64> = Atomic(0)

  /// Does nothing unless a `SignalWatch` catches the signal, or if it is observed already.
  static func observe(_ signal: Int32) {
    var action: sigaction = sigaction()
    sigaction(signal, nil, &action)
    let handler: UInt = unsafeBitCast(action.__sigaction_handler.sa_handler, to: UInt.self)
    // 0 and 1 stand for the default action and for ignoring the signal.
    guard handler > 1, action.sa_flags & SA_SIGINFO == 0 else { return }
    loopHandler.store(handler, ordering: .relaxed)
    action.sa_flags |= SA_SIGINFO
    action.__sigaction_handler.sa_sigaction = { signal, info, _ in
      // Only the kernel uses positive codes.
      if info?.pointee.si_code ?? 0 <= 0 {
        SignalOrigin.sentByProcess.bitwiseOr(1 << UInt64(signal), ordering: .relaxed)
      }
      unsafeBitCast(SignalOrigin.loopHandler.load(ordering: .relaxed), to: Handler.self)(signal)
    }
    sigaction(signal, &action, nil)
  }

  /// Whether a process has sent this observed signal since the last call.
  static func takeSentByProcess(_ signal: Int32) -> Bool {
    let bit: UInt64 = 1 << UInt64(signal)
    return sentByProcess.bitwiseAnd(~bit, ordering: .relaxed).oldValue & bit != 0
  }
}
