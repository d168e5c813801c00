import Event
import Platform

/// Brings the results of other threads to the loop. A thread gets a sender, which reaches one receiver and nothing else.
package final class Completions: Sendable {
  let waiting: Mailbox<@Sendable () -> Void>

  /// Whoever watches `wake` must call `deliver`.
  package init(_ wake: Wake) { waiting = Mailbox(onFirst: { wake.signal() }) }

  /// Call it on the loop. Any thread may call the sender; `receiver` then runs on the loop.
  package func sender<Value: Sendable>(to receiver: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
    let receiver: TransferBox<(Value) -> Void> = TransferBox(receiver)
    return { [waiting] value in waiting.post { receiver.value(value) } }
  }

  package func deliver() { for completion in waiting.takeAll() { completion() } }
}
