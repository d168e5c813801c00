import Glibc

/// A lock with a condition variable. Threads wait for it and are woken through `OperatingSystem`.
package final class Condition: @unchecked Sendable {
  // `@unchecked` is safe: both objects exist to be shared by threads.
  let mutex: UnsafeMutablePointer<pthread_mutex_t> = .allocate(capacity: 1)
  let variable: UnsafeMutablePointer<pthread_cond_t> = .allocate(capacity: 1)

  package init() {
    pthread_mutex_init(mutex, nil)
    pthread_cond_init(variable, nil)
  }

  deinit {
    pthread_cond_destroy(variable)
    pthread_mutex_destroy(mutex)
    variable.deallocate()
    mutex.deallocate()
  }

  package func lock() { pthread_mutex_lock(mutex) }
  package func unlock() { pthread_mutex_unlock(mutex) }
}
