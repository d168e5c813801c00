import EtcdBase
import Glibc
import Synchronization

/// Checks in debug builds that a running event loop, with its timers and sockets, is used and released only on its own thread.
/// In release builds it has no size and does nothing.
struct LoopThread {
  #if DEBUG
    private final class Owner {
      /// Zero while the loop is not running, because a loop may be set up on one thread and run on another.
      let thread: Atomic<pthread_t> = Atomic(0)
    }
    private let owner: Owner = Owner()

    func claim() { owner.thread.store(pthread_self(), ordering: .relaxed) }
    func release() { owner.thread.store(0, ordering: .relaxed) }

    func assertIsCurrent(file: StaticString = #fileID, line: UInt = #line) {
      let thread = owner.thread.load(ordering: .relaxed)
      invariant(
        thread == 0 || thread == pthread_self(), "an event loop's state was used on another thread", file: file,
        line: line)
    }
  #else
    func claim() {}
    func release() {}
    @inline(__always) func assertIsCurrent() {}
  #endif
}
