import CEtcdShim
import EtcdBase
import Glibc
import Synchronization

/// A thread of `LinuxSystem`.
///
/// At a process limit, or without memory for a stack, no thread can be created for a while. In a running server, the job then waits, and
/// its caller goes on. A server that is still starting exits, because it could not serve without its permanent threads.
final class PosixThread: Sendable {
  private enum State {
    case waiting
    case running(pthread_t)
    case joined
  }

  private final class Body: Sendable {
    let run: @Sendable (_ hasOwnThread: Bool) -> Void
    init(_ run: @escaping @Sendable (Bool) -> Void) { self.run = run }
  }

  private static let politeness: Int32 = 6
  private static let retryPause: TimeSpan = .milliseconds(100)
  /// Nil until `ThreadShortage.tolerate`.
  fileprivate static let starter: PerProcess<Mailbox<PosixThread>?> = PerProcess { nil }

  let name: String
  private let body: Mutex<Body?>
  private let state: Mutex<State> = Mutex(.waiting)

  init(name: String, givesWay: Bool, _ run: @escaping @Sendable () -> Void) {
    self.name = name
    body = Mutex(
      Body { hasOwnThread in
        if hasOwnThread { cshim_name_thread(name) }
        // On Linux this is the calling thread alone.
        if hasOwnThread, givesWay {
          setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, PosixThread.politeness)
        }
        run()
      })
    if tryToStart() { return }
    if let starter = Self.starter.value { starter.post(self) } else { startPatiently(within: .seconds(3)) }
  }

  private func tryToStart() -> Bool {
    body.withLock { body in
      guard let waiting = body else { return true }
      let retained = Unmanaged.passRetained(waiting)
      var handle = pthread_t()
      let result = HeldSignals.withStopSignals {
        pthread_create(
          &handle, nil,
          { pointer in
            // The thread itself releases the body.
            if let pointer { Unmanaged<Body>.fromOpaque(pointer).takeRetainedValue().run(true) }
            return nil
          }, retained.toOpaque())
      }
      guard result == 0 else {
        retained.release()
        return false
      }
      body = nil
      state.withLock { [handle] in $0 = .running(handle) }
      return true
    }
  }

  fileprivate func startPatiently(within limit: TimeSpan? = nil) {
    let began: Instant = System.now
    while !tryToStart() {
      if let limit, System.now - began > limit {
        _ = BlockingIO.write(
          "cannot start the thread \(name): the process limit is reached, or memory is short\n".bytes, to: 2)
        _exit(1)
      }
      System.sleep(for: Self.retryPause)
    }
  }

  /// Waits for the thread to end, or runs the job if it is still waiting for one. Call at most once.
  func join() {
    body.withLock { $0.take() }?.run(false)
    if case .running(let handle) = state.withLock({ exchange(&$0, with: .joined) }) {
      pthread_join(handle, nil)
    }
  }

  /// The system keeps a thread's stack until somebody joins it or says that nobody will.
  deinit { if case .running(let handle) = state.withLock({ $0 }) { pthread_detach(handle) } }
}

/// Lets a server survive a time in which it cannot create threads.
package enum ThreadShortage {
  private static let prepared: PerProcess<Mailbox<PosixThread>?> = PerProcess { nil }

  /// Starts the thread that retries for all others. Call it before the server starts any.
  ///
  /// - Parameter report: gets the name of the first job that has to wait, and nil when none waits any more.
  package static func prepare(report: @escaping @Sendable (String?) -> Void) {
    let waiting = Mailbox<PosixThread>()
    _ = PosixThread(name: "etcd-starter", givesWay: false) {
      while let threads = waiting.waitForAll() {
        report(threads.first?.name)
        for thread in threads { thread.startPatiently() }
        report(nil)
      }
    }
    prepared.value = waiting
  }

  /// Call it when the server has its permanent threads. Does nothing without `prepare`.
  package static func tolerate() { PosixThread.starter.value = prepared.value }
}
