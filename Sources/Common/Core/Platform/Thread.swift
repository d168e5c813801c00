/// A job that runs once in the background, on a named thread of its own.
package final class Thread: @unchecked Sendable {
  // `@unchecked` is safe: one caller at most joins.
  private let awaitEnd: () -> Void

  /// - Parameter givesWay: where processors are short, other threads go first. This one still gets a fifth of the time.
  package init(name: String, givesWay: Bool = false, _ run: @escaping @Sendable () -> Void) {
    awaitEnd = System.current.startThread(name: name, givesWay: givesWay, run)
  }

  /// Waits for the job to end. Call at most once.
  package func join() { awaitEnd() }
}
