import Synchronization

/// Lets tests start a process as if it had run for years: its counters begin near their ends, and its tables have room for only a few
/// more entries.
package enum Aging {
  package static var variable: String { "CHAOS_AGED" }
  /// A program sets it before it starts a thread, if `variable` is 1.
  package static var isEnabled: Bool {
    get { state.load(ordering: .relaxed) }
    set { state.store(newValue, ordering: .relaxed) }
  }
  private static let state: Atomic<Bool> = Atomic(false)

  /// The steps that are left to each counter of a new connection.
  package static var remainingSteps: Int { 100 }

  /// For tables that evict entries. One that refuses requests when it is full keeps its size.
  package static func room(_ aged: Int, of capacity: Int) -> Int { isEnabled ? aged : capacity }
}
