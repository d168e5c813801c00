import EtcdBase
import EtcdWire

/// The watch stream of a client: an index into the hub's streams, reused after the stream is closed.
package struct StreamID: Hashable, Sendable {
  package var index: Int
  package init(_ index: Int) { self.index = index }
}

/// Options of a watcher. As etcd 3.4: etcdserverpb.WatchCreateRequest.
package struct WatchOptions: OptionSet, Sendable {
  package let rawValue: UInt8
  package init(rawValue: UInt8) { self.rawValue = rawValue }
  /// Filter NOPUT.
  package static let noPuts = WatchOptions(rawValue: 1)
  /// Filter NODELETE.
  package static let noDeletes = WatchOptions(rawValue: 2)
  /// Send the pair before the change too.
  package static let previousPair = WatchOptions(rawValue: 4)
  /// Send an empty response if nothing happened for the progress interval.
  package static let progressNotify = WatchOptions(rawValue: 8)
  /// Large responses may be split.
  package static let fragment = WatchOptions(rawValue: 16)

  /// The options that decide which events a watcher gets, and their bytes.
  var ofEvents: WatchOptions { intersection([.noPuts, .noDeletes, .previousPair]) }

  /// True if a filter hides such a change from the watcher.
  func excludes(isDelete: Bool) -> Bool { contains(isDelete ? .noDeletes : .noPuts) }
}

/// Why a watcher is not created. The reply has watch id -1, created, canceled and this text.
package enum WatchRefusal: Error, Sendable, Equatable {
  case emptyRange
  case duplicateID
  /// A negative start revision. As etcd 3.4.38: refused like a compacted one.
  case negativeStart

  package var reason: String {
    switch self {
    case .emptyRange: "mvcc: watcher range is empty"
    case .duplicateID: "mvcc: duplicate watch ID provided on the WatchStream"
    case .negativeStart: "etcdserver: mvcc: required revision has been compacted"
    }
  }
}

/// One response for one watcher. Responses are encoded and sent in this order.
package struct WatchDelivery: Sendable {
  package enum Kind: Sendable, Equatable {
    /// The changes at `WatchOutput.picks[picks]`, in order of revision.
    case events
    /// Events from history: those at this place of `WatchOutput.encoded`.
    case history(Int)
    /// No events. Everything up to `revision` has been delivered. Watch id -1 stands for the whole stream.
    case progress
    /// The watcher is cancelled: its position was compacted. The header's revision is 0.
    case compacted(Int64)
    /// The watcher is cancelled: its events of one revision exceed `Limits.Watch.responseBytes`.
    case tooLarge
  }
  package var stream: StreamID
  package var watchID: Int64
  /// For the response header.
  package var revision: Int64
  package var kind: Kind
  package var options: WatchOptions
  /// The output's `picks` that belong to this response.
  package var picks: Range<Int>

  /// Replaces this response if its watcher is cancelled as compacted to `revision`.
  package func compacted(to revision: Int64) -> WatchDelivery {
    WatchDelivery(
      stream: stream, watchID: watchID, revision: 0, kind: .compacted(revision), options: options, picks: 0..<0)
  }
}

/// Identifies a watcher.
package struct WatcherName: Hashable, Sendable {
  private let stream: StreamID
  private let watchID: Int64
  package init(_ delivery: WatchDelivery) { (stream, watchID) = (delivery.stream, delivery.watchID) }
}

/// Responses to send, collected over one or more calls. The caller empties it after encoding.
package struct WatchOutput: Sendable {
  /// Every change that a delivery refers to, once.
  package var changes: [Change] = []
  /// Indices into `changes`. Deliveries refer to ranges of it, which several may share.
  package var picks: [Int32] = []
  var encoded: [EncodedEvents] = []
  package var deliveries: [WatchDelivery] = []
  /// The `Change.cost` of the events that `publish` has added.
  var cost: Int = 0
  package init() {}

  package var isEmpty: Bool { deliveries.isEmpty }

  package mutating func removeAll() {
    changes.removeAll(keepingCapacity: true)
    picks.removeAll(keepingCapacity: true)
    encoded.removeAll(keepingCapacity: true)
    deliveries.removeAll(keepingCapacity: true)
    cost = 0
  }

  package func eventCount(of delivery: WatchDelivery) -> Int {
    guard case .history(let place) = delivery.kind else { return delivery.picks.count }
    return encoded[place].count
  }

  /// The changes of one delivery. Those from history are decoded, and have no sub revision.
  package func changes(of delivery: WatchDelivery) -> [Change] {
    guard case .history(let place) = delivery.kind else {
      return picks[delivery.picks].map { changes[Int($0)] }
    }
    guard let response: WatchResponse = try? WatchResponse(decoding: Bytes(encoded[place].bytes)) else {
      broken("events from history cannot be decoded")
    }
    return response.events.map(Change.init)
  }
}

/// Events as the fields of an etcdserverpb.WatchResponse. Watchers that get the same events share the bytes.
struct EncodedEvents: Sendable {
  var bytes: ArraySlice<UInt8>
  var count: Int
}

/// Counters for metrics and logs.
package struct WatchCounters: Sendable, Equatable {
  package var streams = 0
  package var watchers = 0
  /// Watchers that are behind the store (`etcd_debugging_mvcc_slow_watcher_total`).
  package var slowWatchers = 0
  /// Events delivered, counted for each watcher (`etcd_debugging_mvcc_events_total`).
  package var events: UInt64 = 0
  /// Events delivered and not reported as sent (`etcd_debugging_mvcc_pending_events_total`).
  package var pendingEvents = 0
  package init() {}
}
