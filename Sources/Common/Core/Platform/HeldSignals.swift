import Glibc

/// SIGHUP and SIGUSR2, which would kill a process that is starting or upgrading, because it has no handlers then. They are blocked in
/// those periods, and always in threads other than the main one. The kernel keeps a blocked signal pending, even across exec.
package enum HeldSignals {
  package static func hold() { change(SIG_BLOCK) }
  package static func release() { change(SIG_UNBLOCK) }

  /// Runs `body` with these signals blocked, and SIGTERM and SIGINT too. A thread that it starts keeps all four blocked.
  package static func withStopSignals<Result>(_ body: () -> Result) -> Result {
    var former = change(SIG_BLOCK, also: [SIGTERM, SIGINT])
    defer { pthread_sigmask(SIG_SETMASK, &former, nil) }
    return body()
  }

  /// Returns the former mask.
  @discardableResult private static func change(_ how: Int32, also others: [Int32] = []) -> sigset_t {
    var (signals, former) = (sigset_t(), sigset_t())
    sigemptyset(&signals)
    for number in [SIGHUP, SIGUSR2] + others { sigaddset(&signals, number) }
    pthread_sigmask(how, &signals, &former)
    return former
  }
}
