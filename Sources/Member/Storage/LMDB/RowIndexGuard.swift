import Glibc

/// Deletes a store's row index if the process dies of a memory fault, which is how LMDB reacts to some damaged pages. The next start then
/// verifies the whole store and reports the damage, instead of serving until it meets the same page.
enum RowIndexGuard {
  private nonisolated(unsafe) static var path: UnsafeMutablePointer<CChar>?
  private nonisolated(unsafe) static var formerForSegments: sigaction = sigaction()
  private nonisolated(unsafe) static var formerForBus: sigaction = sigaction()

  /// Only the first call has an effect. The handlers that were installed before still run.
  static func install(storePath: String) {
    guard path == nil else { return }
    path = strdup(storePath + RowIndex.suffix)
    var action: sigaction = sigaction()
    action.sa_flags = SA_SIGINFO | SA_ONSTACK
    action.__sigaction_handler.sa_sigaction = { number, info, _ in
      RowIndexGuard.handle(number, isFault: info?.pointee.si_code ?? 0 > 0)
    }
    sigaction(SIGSEGV, &action, &formerForSegments)
    sigaction(SIGBUS, &action, &formerForBus)
  }

  /// A fault recurs when the handler returns. A signal from another process has to be raised again.
  private static func handle(_ number: Int32, isFault: Bool) {
    if let path { unlink(path) }
    var former: sigaction = number == SIGBUS ? formerForBus : formerForSegments
    sigaction(number, &former, nil)
    if !isFault { raise(number) }
  }
}
