import Synchronization

/// Admits a limited number of tasks for each key, in the order of their arrival.
final class TurnQueue<Key: Hashable & Sendable>: Sendable {
  struct Turn: Sendable {
    /// Opens when the task is admitted.
    let start: Latch = Latch()
    fileprivate let key: Key
    fileprivate let queue: TurnQueue

    /// Must be called even if the turn has not begun, and may be called more than once.
    func end() {
      queue.change(key) { if let place = $0.firstIndex(where: { $0 === start }) { $0.remove(at: place) } }
    }
  }

  private let width: Int
  private let queues: Mutex<[Key: [Latch]]> = Mutex([:])

  init(width: Int) { self.width = width }

  func join(_ key: Key) -> Turn {
    let turn = Turn(key: key, queue: self)
    change(key) { $0.append(turn.start) }
    return turn
  }

  private func change(_ key: Key, _ addOrRemoveOne: (inout [Latch]) -> Void) {
    let lastAdmitted: Latch? = queues.withLock { queues in
      addOrRemoveOne(&queues[key, default: []])
      if queues[key]?.isEmpty == true { queues[key] = nil }
      return queues[key]?.prefix(width).last
    }
    lastAdmitted?.open()
  }
}
