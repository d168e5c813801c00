import EtcdBase

/// The most expensive key prefixes of the current window of time, and of the one before.
package final class TopPrefixWindows {
  package typealias Load = (span: TimeSpan, entries: [TopPrefixes.Entry])
  private typealias Mark = (at: Instant, entries: [TopPrefixes.Entry])

  package let current: TopPrefixes
  package private(set) var since: Instant
  package private(set) var previous: [TopPrefixes.Entry] = []
  /// The current window as it was a few seconds ago, and a few seconds before that.
  private var marks: (older: Mark, newer: Mark)

  init(seed: UInt64, now: Instant) {
    current = TopPrefixes(seed: seed)
    since = now
    marks = ((now, []), (now, []))
  }

  /// Call it about once a second. Begins a new window when the current one has its full length.
  func rotate(now: Instant) {
    if now - marks.newer.at >= Limits.Page.presentLoad { marks = (marks.newer, (now, current.entries)) }
    guard now - since >= Limits.Page.prefixWindow else { return }
    previous = current.entries
    current.removeAll()
    since = now
    marks = ((now, []), (now, []))
  }

  /// The entries of the last minutes, and how long those are: of the current window, or of the one before while the current one is young.
  package func recent(now: Instant) -> Load {
    let age = now - since
    if age < Limits.Page.shortestPrefixWindow, !previous.isEmpty { return (Limits.Page.prefixWindow, previous) }
    return (age, current.entries)
  }

  /// What was added in the last seconds, the most expensive first.
  package func present(now: Instant) -> Load {
    let before: [Bytes: TopPrefixes.Entry] = Dictionary(marks.older.entries.map { ($0.prefix, $0) }) { $1 }
    let added: [TopPrefixes.Entry] = current.entries.map { $0.added(since: before[$0.prefix]) }
    return (now - marks.older.at, added.filter { $0.cost > 0 }.sorted { $0.cost > $1.cost })
  }
}
