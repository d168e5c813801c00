import CEtcdShim
import EtcdBase
import Glibc

/// A thread of `LinuxSystem`.
final class PosixThread: @unchecked Sendable {
  // `@unchecked` is safe: `handle` is set before another thread can have this object, and one caller at most joins.
  private var handle = pthread_t()
  private var isJoined = false
  private static let politeness: Int32 = 6
  private final class Body {
    let run: @Sendable () -> Void
    init(_ run: @escaping @Sendable () -> Void) { self.run = run }
  }

  init(name: String, givesWay: Bool, _ run: @escaping @Sendable () -> Void) {
    let body: Body = Body {
      cshim_name_thread(name)
      // On Linux this is the calling thread alone.
      if givesWay { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, PosixThread.politeness) }
      run()
    }
    let result = HeldSignals.withStopSignals {
      pthread_create(
        &handle, nil,
        { pointer in
          // The thread itself releases the body.
          if let pointer { Unmanaged<Body>.fromOpaque(pointer).takeRetainedValue().run() }
          return nil
        }, Unmanaged.passRetained(body).toOpaque())
    }
    invariant(result == 0, "thread \(name) could not be started: error \(result)")
  }

  /// Waits for the thread to end. Call at most once.
  func join() {
    isJoined = true
    pthread_join(handle, nil)
  }

  /// The system keeps a thread's stack until somebody joins it or says that nobody will.
  deinit { if !isJoined { pthread_detach(handle) } }
}
