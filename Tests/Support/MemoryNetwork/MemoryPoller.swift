import EtcdBase
import EtcdEvent

/// Fires the events of a `MemoryNetwork`'s sockets, and leaves all others to the system's poller.
final class MemoryPoller: Poller {
  private struct Watch {
    let trigger: Trigger
    let fire: () -> Void
    var isAdded: Bool = false
  }

  private let system: any Poller
  private let isReady: (Trigger) -> Bool
  /// By the number of their event. It is odd, and so differs from every address that the system's poller returns.
  private var watches: [Int: Watch] = [:]
  private var lastNumber: Int = 1

  init(_ system: any Poller, isReady: @escaping (Trigger) -> Bool) {
    self.system = system
    self.isReady = isReady
  }

  func makeEvent(_ trigger: Trigger, _ callback: Callback, context: UnsafeMutableRawPointer) -> OpaquePointer {
    switch trigger {
    case .timer, .wake, .signal: return system.makeEvent(trigger, callback, context: context)
    case .readable, .writable:
      lastNumber += 2
      watches[lastNumber] = Watch(trigger: trigger) { callback(-1, 0, context) }
      return unsafeBitCast(lastNumber, to: OpaquePointer.self)
    }
  }

  func add(_ event: OpaquePointer) {
    if owns(event) { watches[Int(bitPattern: event)]?.isAdded = true } else { system.add(event) }
  }

  func add(_ event: OpaquePointer, after span: TimeSpan) { system.add(event, after: span) }
  func acknowledge(wake: Int32) { system.acknowledge(wake: wake) }

  func remove(_ event: OpaquePointer) {
    if owns(event) { watches[Int(bitPattern: event)]?.isAdded = false } else { system.remove(event) }
  }

  func free(_ event: OpaquePointer) {
    if owns(event) { watches[Int(bitPattern: event)] = nil } else { system.free(event) }
  }

  func poll(waits: Bool) {
    let due = watches.keys.filter(isDue).sorted()
    system.poll(waits: waits && due.isEmpty)
    for number in due where isDue(number) {
      if case .writable? = watches[number]?.trigger { watches[number]?.isAdded = false }
      watches[number]?.fire()
    }
  }

  private func owns(_ event: OpaquePointer) -> Bool { watches[Int(bitPattern: event)] != nil }
  private func isDue(_ number: Int) -> Bool {
    watches[number].map { $0.isAdded && isReady($0.trigger) } ?? false
  }
}
