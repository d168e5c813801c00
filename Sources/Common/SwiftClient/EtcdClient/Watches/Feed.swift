import AsyncAlgorithms

/// An endless sequence whose elements come from a task. Each iterator has its own task, which waits while the consumer is busy, and is
/// cancelled when the iterator is released.
struct Feed<Element: Sendable>: AsyncSequence, Sendable {
  typealias Producer = @Sendable (_ send: @escaping @Sendable ([Element]) async -> Void) async throws -> Void

  final class AsyncIterator: AsyncIteratorProtocol {
    private let task: Task<Void, Never>
    private var batches: AsyncThrowingChannel<[Element], any Error>.Iterator
    private var batch: ArraySlice<Element> = []

    init(_ produce: @escaping Producer) {
      let channel = AsyncThrowingChannel<[Element], any Error>()
      batches = channel.makeAsyncIterator()
      task = Task(executorPreference: ClientThread.watches) {
        do {
          try await produce { await channel.send($0) }
          channel.finish()
        } catch { channel.fail(error) }
      }
    }

    deinit { task.cancel() }

    func next() async throws -> Element? {
      while batch.isEmpty {
        guard let next = try await batches.next() else {
          // A loop that ended quietly would look like a complete one.
          try Task.checkCancellation()
          return nil
        }
        batch = next[...]
      }
      return batch.popFirst()
    }
  }

  let produce: Producer

  func makeAsyncIterator() -> AsyncIterator { AsyncIterator(produce) }
}
