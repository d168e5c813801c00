import EtcdBase

/// Measures for how long a client's calls have used one connection without a gap, and so have reached one process. Gaps matter because a
/// proxy keeps the connection open while the members behind it are replaced.
package struct Contact {
  /// Nil before the first call.
  package private(set) var since: Instant?
  /// A weak reference would slow down every retain of the connection. This one keeps a closed connection only until the next call.
  private var connection: AnyObject?
  private var lastCall: Instant = Instant(nanoseconds: 0)

  package init() {}

  mutating func called(on connection: AnyObject, at now: Instant) {
    if connection !== self.connection || now - lastCall > Limits.Mirror.contactGap { since = now }
    self.connection = connection
    lastCall = now
  }
}
