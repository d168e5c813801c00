import EtcdBase
import Synchronization

/// A number that threads share.
package final class AtomicCount: Sendable {
  private let count = Atomic(0)

  package init() {}

  /// Whoever sees a change sees everything that its thread did before.
  package var value: Int { count.load(ordering: .acquiring) }
  package func add(_ change: Int) { count.add(change, ordering: .acquiringAndReleasing) }
}

/// A time that threads share.
package final class AtomicInstant: Sendable {
  private let nanoseconds: Atomic<Int64>

  package init(_ instant: Instant = Instant(nanoseconds: 0)) { nanoseconds = Atomic(instant.nanoseconds) }

  package var value: Instant { Instant(nanoseconds: nanoseconds.load(ordering: .acquiring)) }
  package func set(_ instant: Instant) { nanoseconds.store(instant.nanoseconds, ordering: .releasing) }
}

/// A flag that any thread may raise once and any thread may read.
package final class AtomicFlag: Sendable {
  private let raised = Atomic(false)
  package init() {}

  /// A thread that sees the flag also sees everything that was done before it was raised.
  package var isRaised: Bool { raised.load(ordering: .acquiring) }
  package func raise() { raised.store(true, ordering: .releasing) }
}
