import Base

/// The most expensive key prefixes of the current window of time, and of the one before.
package final class TopPrefixWindows {
  package let current: TopPrefixes
  package private(set) var since: Instant
  package private(set) var previous: [TopPrefixes.Entry] = []

  init(seed: UInt64, now: Instant) {
    current = TopPrefixes(seed: seed)
    since = now
  }

  /// Begins a new window when the current one has its full length.
  func rotate(now: Instant) {
    guard now - since >= Limits.Page.prefixWindow else { return }
    previous = current.entries
    current.removeAll()
    since = now
  }

  /// The entries of the last minutes, and how long those are: of the current window, or of the one before while the current one is young.
  package func recent(now: Instant) -> (span: TimeSpan, entries: [TopPrefixes.Entry]) {
    let age = now - since
    if age < Limits.Page.shortestPrefixWindow, !previous.isEmpty { return (Limits.Page.prefixWindow, previous) }
    return (age, current.entries)
  }
}
