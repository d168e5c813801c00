import EtcdBackend
import EtcdBase
import EtcdPlatform

/// Reads a frozen view of the store on a thread of its own, and hands the results to the event loop as fast as the loop takes them. The loop
/// therefore never waits for the disk while it sends a snapshot.
///
/// Dropping the sequence ends the thread, which then releases the view.
package final class BackgroundSequence<Element: Sendable> {
  package typealias Producer = () throws(BoltError) -> Element?

  package enum Step {
    case element(Element)
    /// `onReady` follows.
    case pending
    case end
  }

  private var ready: [Result<Element?, BoltError>] = []
  /// One message for each element that the thread may produce.
  private let credits: Mailbox<Void> = Mailbox()
  private let isCancelled: AtomicFlag = AtomicFlag()

  /// - Parameters:
  ///   - produce: returns nil at the end. From now on, it and everything that it captures belong to the thread.
  ///   - onReady: called on the loop when `next` has a result.
  package init(_ completions: Completions, _ produce: @escaping Producer, onReady: @escaping () -> Void) {
    let send: @Sendable (Result<Element?, BoltError>) -> Void = completions.sender { [weak self] result in
      guard let self else { return }
      ready.append(result)
      onReady()
    }
    for _ in 0..<Limits.Snapshot.bufferedParts { credits.post(()) }
    let producer: TransferBox<Producer> = TransferBox(produce)
    _ = Thread(name: "etcd-send", givesWay: true) { [credits, isCancelled] in
      while let granted: [Void] = credits.waitForAll() {
        for _ in granted where !isCancelled.isRaised {
          let result: Result<Element?, BoltError> = Result(catching: producer.value)
          send(result)
          guard case .success(.some) = result else { return }
        }
      }
    }
  }

  deinit {
    isCancelled.raise()
    credits.close()
  }

  /// Throws if the store is damaged.
  package func next() throws(BoltError) -> Step {
    guard !ready.isEmpty else { return .pending }
    guard let element: Element = try ready[0].get() else { return .end }
    ready.removeFirst()
    credits.post(())
    return .element(element)
  }
}
