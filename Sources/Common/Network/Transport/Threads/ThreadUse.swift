import EtcdBase

/// Decides whether busy connections belong to I/O threads now.
struct ThreadUse {
  private(set) var isWorthwhile = false
  // Of the present interval.
  private var since: Instant
  private var turns = 0
  private var load = 0
  /// Until the last decision; nil before the first.
  private var waitedTime: TimeSpan?
  /// No thread is used before this time, because there was no processor free for it.
  private var crowdedUntil = Instant(nanoseconds: 0)

  init(at now: Instant) { since = now }

  /// - Parameter load: connections that had something to send, or their worth in requests.
  mutating func addTurn(load: Int) {
    turns += 1
    self.load += load
  }

  func isDue(at now: Instant) -> Bool { now - since >= Limits.IOThread.measuringInterval }

  /// - Parameter waitedTime: how long the loop has waited for a processor since its start; nil if that is not known.
  mutating func decide(at now: Instant, waitedTime waited: TimeSpan?) {
    if let waited, let before = waitedTime, (waited - before) * Limits.IOThread.crowdedShare > now - since {
      // More threads would only get in the loop's way.
      isWorthwhile = false
      crowdedUntil = now + Limits.IOThread.crowdedTime
    }
    waitedTime = waited
    if turns > 0, load >= turns * Limits.IOThread.busyLoad {
      isWorthwhile = now >= crowdedUntil
    } else if load < turns * Limits.IOThread.quietLoad {
      isWorthwhile = false
    }
    (since, turns, load) = (now, 0, 0)
  }
}
