import EtcdBase
import EtcdPlatform

/// Runs work that takes too long for the loop on a thread, such as sorting and printing very long lists.
/// One job at a time: however many requests there are, they use one processor at most.
package final class LongWork {
  /// Runs on the thread, and returns an encoded text or message.
  package typealias Work = @Sendable () -> Bytes

  private struct Job {
    let prepare: () -> Work?
    let done: (Bytes) -> Void
  }

  /// Bounded by the number of waiting calls.
  private var waiting: [Job] = []
  private var current: Job?
  package let completions: Completions

  package init(_ completions: Completions) { self.completions = completions }

  /// - Parameters:
  ///   - prepare: copies the data for the work, or returns nil if there is nothing to do any more. Called on the loop when the
  ///     job's turn comes, so that copies do not add up.
  ///   - done: gets the result, on the loop.
  package func begin(_ prepare: @escaping () -> Work?, _ done: @escaping (Bytes) -> Void) {
    waiting.append(Job(prepare: prepare, done: done))
    next()
  }

  private func next() {
    while current == nil, !waiting.isEmpty {
      let job = waiting.removeFirst()
      guard let work = job.prepare() else { continue }
      current = job
      let send: @Sendable (Bytes) -> Void = completions.sender(to: ended)
      _ = Thread(name: "etcd-long-work") { send(work()) }
    }
  }

  private func ended(_ result: Bytes) {
    let job: Job? = current.take()
    job?.done(result)
    next()
  }
}
