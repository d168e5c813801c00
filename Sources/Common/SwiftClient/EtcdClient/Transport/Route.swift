/// Which connections a call may use.
struct Route: Hashable, Sendable {
  /// Each lane has its own thread and connections, so that a backlog or a failure in one does not affect the others.
  enum Lane: CaseIterable, Sendable {
    case calls
    /// Streams, and the reads that check them.
    case watches
    /// The grants and renewals of sessions.
    case sessions
  }

  var lane: Lane
  /// The only endpoint to use, or nil for any.
  var target: Endpoint?
}
