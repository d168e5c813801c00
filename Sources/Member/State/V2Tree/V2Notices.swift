import EtcdBase

/// An event that has not been offered to all watchers that it may concern.
struct V2Notice {
  enum Audience {
    /// The watchers of one path. Those that are not recursive get only an event that changes or removes the path itself.
    case path(V2Name, isChanged: Bool)
    /// The watchers of all nodes below a removed directory.
    case below(V2Node)
    /// The watchers of one path, which end without the event.
    case ended(V2Name)
  }

  let event: V2Event
  let audience: Audience
  /// Its cost in time and memory, counted in deliveries.
  let weight: Int
}

/// The queue of notices, and the position within the one that is being delivered. Notices are numbered in order.
struct V2Notices {
  /// The notice that is being delivered.
  struct Current {
    let event: V2Event
    let number: Int
    /// Streams end with this notice, because their events are queued faster than they can be delivered.
    let endsStreams: Bool
    var isChanged: Bool = true
    var isMissed: Bool = false
    var nextWatcher: Int?
    /// Of a removed directory, with the paths of the directories that it has entered.
    var walk: V2Walk = V2Walk()
    var enteredPaths: [String] = []
  }

  var current: Current?
  private var newer: [V2Notice] = []
  /// Oldest last.
  private var older: [V2Notice] = []
  private var weight: Int = 0
  private(set) var nextNumber: Int = 0

  private var count: Int { newer.count + older.count }
  var isEmpty: Bool { current == nil && count == 0 }
  var isOverrun: Bool { count > Limits.V2.unreadEvents && weight > Limits.V2.owedDeliveries }

  mutating func append(_ event: V2Event, for audience: V2Notice.Audience, deliveries: Int) {
    let valueBytes: Int = (event.node.value?.utf8.count ?? 0) + (event.previous?.value?.utf8.count ?? 0)
    let notice: V2Notice = V2Notice(
      event: event, audience: audience, weight: deliveries + valueBytes / Limits.V2.bytesPerDelivery)
    newer.append(notice)
    weight += notice.weight
    nextNumber += 1
  }

  /// Makes the oldest notice the current one, and returns whom it is for.
  mutating func advance() -> V2Notice.Audience? {
    current = nil
    if older.isEmpty { older = exchange(&newer, with: []).reversed() }
    let waiting: Int = count
    let wasOverrun: Bool = isOverrun
    guard let notice: V2Notice = older.popLast() else { return nil }
    let isCause: Bool = notice.weight * waiting * 2 >= weight
    current = Current(event: notice.event, number: nextNumber - waiting, endsStreams: wasOverrun && isCause)
    weight -= notice.weight
    return notice.audience
  }
}
