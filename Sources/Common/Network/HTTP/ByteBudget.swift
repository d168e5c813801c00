import EtcdBase

/// Counts the bytes that all connections of a process hold in memory.
///
/// While `isTight`, replies may only add a little to what their clients have not read. Above the limit, `relieve` ends the call
/// or connection that holds most. The contexts of all ports share one budget.
package final class ByteBudget {
  private let tight: Int
  private let limit: Int
  package private(set) var used = 0
  /// The part of `used` that is in `SharedBody`s.
  private var sharedBytes: Int = 0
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

  package var tightBytes: Int { tight }

  /// Producers of further large `SharedBody`s should wait, and replies that their clients do not read end early.
  package var isFullOfSharedBodies: Bool { sharedBytes >= (isTight ? tight / 4 : tight / 4 * 3) }

  func changeShared(by count: Int) {
    sharedBytes += count
    change(by: count)
  }

  /// How much of a `SharedBody` a connection may copy at a time. The piece stays in memory if the client stops reading, so pieces shrink as
  /// memory fills: ten thousand such clients do not make it tight.
  var sharedPieceBytes: Int {
    min(
      max((tight / 2 - used) / 512, Limits.Connection.smallestSharedPieceBytes),
      Limits.Connection.sendBatchBytes / 2)
  }

  @inline(__always)
  func change(by count: Int) {
    used += count
    assert(used >= 0, "released more bytes than were held")
    if used > limit, count > 0 { overLimit() }
  }

  @inline(never)
  private func overLimit() { relieve?() }
}
