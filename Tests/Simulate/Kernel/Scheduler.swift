import EtcdBase

/// The only scheduler of a run. Each seed runs in a process of its own.
let scheduler: Scheduler = Scheduler()
/// The true time, which no simulated machine can read.
var now: Instant { scheduler.time }

/// Runs events in the order of their times, and those with equal times in the order in which they were added.
final class Scheduler {
  private struct Event {
    let time: Instant
    let order: UInt64
    let run: () -> Void

    func precedes(_ other: Event) -> Bool { time != other.time ? time < other.time : order < other.order }
  }

  private(set) var time: Instant = Instant(nanoseconds: 0)
  /// A hash of all that has happened: the time of each event, and every byte that was sent.
  private(set) var trace: UInt64 = 0
  private var heap: [Event] = []
  private var added: UInt64 = 0

  func at(_ time: Instant, _ run: @escaping () -> Void) {
    added += 1
    heap.append(Event(time: max(time, self.time), order: added, run: run))
    var child = heap.count - 1
    while child > 0, heap[child].precedes(heap[(child - 1) / 2]) {
      heap.swapAt(child, (child - 1) / 2)
      child = (child - 1) / 2
    }
  }

  func after(_ delay: TimeSpan, _ run: @escaping () -> Void) { at(time + delay, run) }

  /// Lets time pass while a thread computes. Events that become due in the meantime run late.
  func spend(_ span: TimeSpan) { time = time + span }

  func record(_ number: UInt64) { trace = ((trace << 5 | trace >> 59) ^ number) &* 0x9E37_79B9_7F4A_7C15 }

  func run(until isDone: () -> Bool) {
    while !isDone() {
      guard let event = removeFirst() else { finding("all threads are blocked forever") }
      time = max(time, event.time)
      record(UInt64(time.nanoseconds))
      event.run()
    }
  }

  private func removeFirst() -> Event? {
    guard !heap.isEmpty else { return nil }
    heap.swapAt(0, heap.count - 1)
    let first = heap.removeLast()
    var parent = 0
    while 2 * parent + 1 < heap.count {
      var child = 2 * parent + 1
      if child + 1 < heap.count, heap[child + 1].precedes(heap[child]) { child += 1 }
      guard heap[child].precedes(heap[parent]) else { break }
      heap.swapAt(parent, child)
      parent = child
    }
    return first
  }
}
