import EtcdEvent

/// Something that a thread can wait for: a connection, a listener, a wake or a signal.
class Descriptor {
  /// The threads that are woken when its state changes.
  private var observers: [SimulatedThread] = []

  var isReadable: Bool { false }
  var isWritable: Bool { false }
  func close(silently: Bool) {}

  final func observe(by thread: SimulatedThread) {
    if !observers.contains(where: { $0 === thread }) { observers.append(thread) }
  }

  final func notify() {
    for thread in observers { thread.wake() }
    observers.removeAll(keepingCapacity: true)
  }
}

/// An eventfd, or a pending signal.
final class SimulatedWake: Descriptor {
  var isSignaled: Bool = false { didSet { if isSignaled { notify() } } }

  override var isReadable: Bool { isSignaled }
}

final class SimulatedListener: Descriptor {
  private let machine: Machine
  private let port: UInt16
  var backlog: [SimulatedSocket] = [] { didSet { notify() } }

  init(on machine: Machine, port: UInt16) {
    self.machine = machine
    self.port = port
    super.init()
    machine.listeners[port] = self
  }

  override var isReadable: Bool { !backlog.isEmpty }

  override func close(silently: Bool) {
    machine.listeners[port] = nil
    for socket in backlog { if silently { socket.close(silently: true) } else { socket.reset() } }
    backlog = []
  }
}
