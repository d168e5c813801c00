import EtcdBase
import EtcdEvent

// Commands are synchronous: they run the loop while they wait.
extension EventLoop {
  /// Runs the loop until the callback that `start` gets is called. Keeps what `start` returns until then.
  package func wait<Value, Kept, Fault>(
    _ start: (@escaping (Value) -> Void) throws(Fault) -> Kept
  ) throws(Fault) -> Value {
    var result: Value?
    let kept: Kept = try start { result = $0 }
    defer { withExtendedLifetime(kept) {} }
    while true {
      if let result { return result }
      turn(waits: true)
    }
  }

  /// Runs the loop until the condition is true. That may take long, so the output is written before.
  package func turn(until condition: () -> Bool) {
    while !condition() {
      Output.flush()
      turn(waits: true)
    }
  }

  /// Waits for this time, or until `isCutShort`.
  package func pause(_ span: TimeSpan, unless isCutShort: () -> Bool = { false }) {
    var isOver: Bool = false
    let timer: Timer = Timer(self, after: span) { isOver = true }
    withExtendedLifetime(timer) { turn(until: { isOver || isCutShort() }) }
  }
}
