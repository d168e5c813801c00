import Base
import CShim
import Glibc

/// A named operating-system thread that runs a closure once.
package final class Thread: @unchecked Sendable {
  // `@unchecked` is safe: `handle` is set before another thread can have this object, and one caller at most joins.
  private var handle = pthread_t()
  private var isJoined = false
  private static let politeness: Int32 = 6
  private final class Body {
    let name: String
    let givesWay: Bool
    let run: @Sendable () -> Void
    init(name: String, givesWay: Bool, run: @escaping @Sendable () -> Void) {
      self.name = name
      self.givesWay = givesWay
      self.run = run
    }
  }

  /// - Parameter givesWay: where processors are short, other threads go first. This one still gets a fifth of the time.
  package init(name: String, givesWay: Bool = false, _ run: @escaping @Sendable () -> Void) {
    // The thread itself releases it.
    let body = Unmanaged.passRetained(Body(name: name, givesWay: givesWay, run: run))
    let result = pthread_create(
      &handle, nil,
      { pointer in
        guard let pointer else { return nil }
        let body = Unmanaged<Body>.fromOpaque(pointer).takeRetainedValue()
        cshim_name_thread(body.name)
        // On Linux this is the calling thread alone.
        if body.givesWay { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, Thread.politeness) }
        body.run()
        return nil
      }, body.toOpaque())
    invariant(result == 0, "thread \(name) could not be started: error \(result)")
  }

  /// Waits for the thread to end. Call at most once.
  package func join() {
    isJoined = true
    pthread_join(handle, nil)
  }

  /// The system keeps a thread's stack until somebody joins it or says that nobody will.
  deinit { if !isJoined { pthread_detach(handle) } }
}
