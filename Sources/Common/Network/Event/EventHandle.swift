import EtcdBase

/// An event of a `Poller`, which holds an unretained pointer to `target`. So `target` must own the handle, whose `deinit` then cancels the
/// event.
struct EventHandle: ~Copyable {
  let poller: any Poller
  private let event: OpaquePointer
  private let thread: LoopThread
  private(set) var isAdded: Bool = false

  init(_ loop: EventLoop, _ trigger: Trigger, _ callback: Poller.Callback, _ target: AnyObject) {
    loop.thread.assertIsCurrent()
    poller = loop.poller
    event = poller.makeEvent(trigger, callback, context: Unmanaged.passUnretained(target).toOpaque())
    thread = loop.thread
  }

  deinit {
    thread.assertIsCurrent()
    poller.free(event)
  }

  mutating func add() {
    thread.assertIsCurrent()
    guard !isAdded else { return }
    poller.add(event)
    isAdded = true
  }

  mutating func add(after span: TimeSpan) {
    thread.assertIsCurrent()
    poller.add(event, after: span)
    isAdded = true
  }

  mutating func remove() {
    thread.assertIsCurrent()
    guard isAdded else { return }
    poller.remove(event)
    isAdded = false
  }

  /// A one-shot event has run.
  mutating func didFire() { isAdded = false }
}

/// Calls `body` with the object behind a callback's context.
func withTarget<T: AnyObject>(_ context: UnsafeMutableRawPointer?, _ type: T.Type, _ body: (T) -> Void) {
  guard let context else { broken("an event lost its \(type)") }
  // Keep the object alive: its callback may drop the last reference to it.
  body(Unmanaged<T>.fromOpaque(context).takeUnretainedValue())
}
