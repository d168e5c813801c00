import EtcdBase

/// Counts the bytes that all connections of a process hold in memory.
///
/// While `isTight`, replies may only add a little to what their clients have not read. Above the limit, `relieve` ends the call
/// or connection that holds most. The contexts of all ports share one budget.
package final class ByteBudget {
  private let tight: Int
  private let limit: Int
  package private(set) var used = 0
  /// Ends the call or connection that holds most.
  package var relieve: (() -> Void)?
  /// Connections closed because too many bytes were held.
  package internal(set) var dropped: UInt64 = 0
  /// Calls ended for the same reason.
  package internal(set) var endedCalls: UInt64 = 0

  package init(tight: Int = Limits.Server.tightHeldBytes, limit: Int = Limits.Server.heldBytes) {
    self.tight = tight
    self.limit = limit
  }

  package var isTight: Bool { used >= tight }

  @inline(__always)
  func change(by count: Int) {
    used += count
    assert(used >= 0, "released more bytes than were held")
    if used > limit, count > 0 { overLimit() }
  }

  @inline(never)
  private func overLimit() { relieve?() }
}
