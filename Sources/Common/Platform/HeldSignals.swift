import Glibc

/// SIGHUP and SIGUSR2, which would kill a process that is starting or upgrading, because it has no handlers then. They are blocked in
/// those periods, and always in threads other than the main one. The kernel keeps a blocked signal pending, even across exec.
package enum HeldSignals {
  package static func hold() { change(SIG_BLOCK) }
  package static func release() { change(SIG_UNBLOCK) }

  private static func change(_ how: Int32) {
    var signals = sigset_t()
    sigemptyset(&signals)
    sigaddset(&signals, SIGHUP)
    sigaddset(&signals, SIGUSR2)
    pthread_sigmask(how, &signals, nil)
  }
}
