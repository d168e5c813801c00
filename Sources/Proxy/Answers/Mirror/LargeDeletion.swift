import EtcdBase
import EtcdMVCC
import EtcdWire

/// A revision with too many events for one step. If they delete all keys from the first to the last, the store hides that range at once
/// and writes the rows later, as a member does. This finds that out in steps, while the store stays unchanged.
struct LargeDeletion {
  let events: ArraySlice<KVEvent>
  private var next: Int

  enum Finding {
    case undecided
    /// The events delete existing keys in ascending order.
    case deletesKeys(first: Bytes, last: Bytes)
    case somethingElse
  }

  init(_ events: ArraySlice<KVEvent>) {
    self.events = events
    next = events.startIndex
  }

  mutating func step(_ store: Store) -> Finding {
    let end: Int = min(events.endIndex, next + Limits.Mirror.eventsPerStep)
    guard (next..<end).allSatisfy({ deletesNextKey(at: $0, store) }) else { return .somethingElse }
    next = end
    guard end == events.endIndex, let first = events.first?.kv?.key, let last = events.last?.kv?.key else {
      return .undecided
    }
    return .deletesKeys(first: first, last: last)
  }

  private func deletesNextKey(at place: Int, _ store: Store) -> Bool {
    guard events[place].type == .delete, let key = events[place].kv?.key, store.hasKey(key) else {
      return false
    }
    return place == events.startIndex || compareBytes(events[place - 1].kv?.key ?? [], key) < 0
  }
}
