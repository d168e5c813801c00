// Two threads contend for a `Mutex`. ThreadSanitizer must report a race only if the argument `racy` makes them use one each.
import Glibc
import Synchronization

final class Counter: @unchecked Sendable {
  private var value = 0

  func count(holding lock: borrowing Mutex<Void>) {
    for _ in 0..<50 {
      lock.withLock { _ in
        let former = value
        usleep(2_000)
        value = former + 1
      }
    }
  }
}

let counter = Counter()
let shared = Mutex(())
var thread = pthread_t()
pthread_create(
  &thread, nil,
  { _ in
    counter.count(holding: shared)
    return nil
  }, nil)
if CommandLine.arguments.contains("racy") {
  counter.count(holding: Mutex(()))
} else {
  counter.count(holding: shared)
}
pthread_join(thread, nil)
