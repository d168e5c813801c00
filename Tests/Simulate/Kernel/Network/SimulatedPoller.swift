import EtcdBase
import EtcdEvent

/// Takes the place of libevent and epoll. Descriptors that are ready together are served in a seeded order, and timers after them.
final class SimulatedPoller: Poller {
  private final class Event {
    let trigger: Trigger
    /// Nil for a timer.
    let descriptor: Descriptor?
    let callback: Callback
    let context: UnsafeMutableRawPointer
    var isAdded: Bool = false
    /// It is about to fire in this turn, unless an earlier callback removes it.
    var isDue: Bool = false
    var deadline: Instant = Instant(nanoseconds: 0)

    init(
      _ trigger: Trigger, _ descriptor: Descriptor?, _ callback: Callback, _ context: UnsafeMutableRawPointer
    ) {
      self.trigger = trigger
      self.descriptor = descriptor
      self.callback = callback
      self.context = context
    }

    var isReady: Bool {
      if case .writable = trigger { descriptor?.isWritable == true } else { descriptor?.isReadable == true }
    }
  }

  private let network: SimulatedNetwork
  private let machine: Machine
  private var watches: [Event] = []
  /// By deadline.
  private var timers: [Event] = []

  init(_ network: SimulatedNetwork, _ machine: Machine) {
    self.network = network
    self.machine = machine
  }

  private func event(_ pointer: OpaquePointer) -> Event {
    Unmanaged<Event>.fromOpaque(UnsafeRawPointer(pointer)).takeUnretainedValue()
  }

  func makeEvent(_ trigger: Trigger, _ callback: Callback, context: UnsafeMutableRawPointer) -> OpaquePointer {
    let descriptor: Descriptor? =
      switch trigger {
      case .timer: nil
      case .readable(let number), .writable(let number), .wake(let number): network[number]
      case .signal(let number): network.pending(signal: number)
      }
    return OpaquePointer(Unmanaged.passRetained(Event(trigger, descriptor, callback, context)).toOpaque())
  }

  func add(_ pointer: OpaquePointer) {
    let event = event(pointer)
    if !exchange(&event.isAdded, with: true) { watches.append(event) }
  }

  func add(_ pointer: OpaquePointer, after span: TimeSpan) {
    let event = event(pointer)
    remove(event)
    event.isAdded = true
    event.deadline = machine.clock + span
    timers.insert(event, at: timers.firstIndex { $0.deadline > event.deadline } ?? timers.count)
  }

  func remove(_ pointer: OpaquePointer) { remove(event(pointer)) }

  private func remove(_ event: Event) {
    event.isDue = false
    guard exchange(&event.isAdded, with: false) else { return }
    if event.descriptor == nil { timers.removeAll { $0 === event } } else { watches.removeAll { $0 === event } }
  }

  func free(_ pointer: OpaquePointer) {
    remove(pointer)
    Unmanaged<Event>.fromOpaque(UnsafeRawPointer(pointer)).release()
  }

  func acknowledge(wake: Int32) { network.acknowledge(wake: wake) }

  func poll(waits: Bool) {
    // Every turn takes time, so a loop that always has work cannot stop the clock.
    let duration = .microseconds(5) + chance.span(upTo: waits ? .microseconds(30) : machine.longestBusyTurn)
    SimulatedThread.current.block(until: now + duration, isBetweenTurns: true)
    var due = dueEvents()
    while due.isEmpty, waits {
      for event in watches { event.descriptor?.observe(by: .current) }
      let deadline = timers.first.map { now + machine.trueSpan(of: $0.deadline - machine.clock) }
      SimulatedThread.current.block(until: deadline, isBetweenTurns: true)
      due = dueEvents()
    }
    for event in due { event.isDue = true }
    for event in due where event.isDue { fire(event) }
  }

  private func dueEvents() -> [Event] {
    let clock = machine.clock
    return watches.filter(\.isReady).shuffled(using: &chance) + timers.prefix { $0.deadline <= clock }
  }

  private func fire(_ event: Event) {
    switch event.trigger {
    case .timer, .writable: remove(event)
    case .signal(let number): network.pending(signal: number).isSignaled = false
    case .readable, .wake: break
    }
    event.callback(0, 0, event.context)
  }
}
