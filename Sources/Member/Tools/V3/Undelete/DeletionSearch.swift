import Base
import CLI
import Client
import Config
import Event
import Wire

/// Finds the newest deletion in a range, in the store's history. Only a watch shows deletions, and it reads forwards. So the search
/// goes back in windows that grow.
final class DeletionSearch {
  struct Deletion {
    let revision: Int64
    var keys: Int
  }

  /// The history begins behind this revision. Nil if the search met no compaction.
  private(set) var compactedRevision: Int64?
  /// Among the deletions that were read.
  private(set) var largest: Deletion?
  private var newest: Deletion?
  private let invocation: Invocation
  private let range: KeyRange
  private let report: (String) throws -> Void

  init(_ invocation: Invocation, _ range: KeyRange, report: @escaping (String) throws -> Void) {
    self.invocation = invocation
    self.range = range
    self.report = report
  }

  func newest(through revision: Int64) throws -> Deletion? {
    var (end, length): (Int64, Int64) = (revision, Limits.Undelete.searchedRevisions)
    while newest == nil, end > compactedRevision ?? 1 {
      let start: Int64 = max(compactedRevision ?? 1, end - length)
      if let compacted: Int64 = try read(after: start, through: end) {
        (compactedRevision, newest) = (compacted, nil)
      } else {
        (end, length) = (start, min(length, .max / Limits.Undelete.searchGrowth) * Limits.Undelete.searchGrowth)
      }
    }
    return newest
  }

  /// Reads the events of a window. Returns the revision of a compaction that has removed some of them.
  ///
  /// The window has ended when an event behind it arrives. Otherwise only a report of progress tells, which members of Go etcd before 3.4.25
  /// and 3.5.8 send too early. So two reports without an event between them are needed, and the number of keys must agree.
  private func read(after start: Int64, through end: Int64) throws -> Int64? {
    var updates: ArraySlice<WatchStream.Update> = []
    var watch: Int = 0
    let stream: WatchStream = WatchStream(try invocation.client()) { if $0 == watch { updates.append($1) } }
    // From `start` and not behind it: the state before a deletion must be readable too.
    watch = stream.watch(
      WatchCreateRequest(key: range.key, rangeEnd: range.rangeEnd, startRevision: start, fragment: true))
    var (seen, reports, deadline): (Int64, Int, Instant) = (start, 0, invocation.deadline)
    stream.requestProgress()
    while true {
      if updates.isEmpty {
        try report("searching the history at revision \(seen)")
        invocation.loop.pause(Limits.Undelete.progressInterval) { !updates.isEmpty }
      }
      guard let update: WatchStream.Update = updates.popFirst() else {
        if invocation.loop.clock > deadline { throw Self.silence }
        // Go's member creates a watch only between two reads of the history, so this delays the report until a long read is over.
        if reports == 1 {
          _ = stream.watch(
            WatchCreateRequest(key: range.key, rangeEnd: range.rangeEnd, filters: [.noput, .nodelete]))
        }
        stream.requestProgress()
        continue
      }
      let reply: WatchResponse = try Self.reply(update)
      if reply.compactRevision != 0 { return max(reply.compactRevision, start + 1) }
      if let last: Int64 = reply.events.last?.kv?.modRevision {
        for event in reply.events where event.type == .delete { add(event.kv?.modRevision ?? 0, start, end) }
        if last >= end, !reply.fragment { return nil }
        (seen, reports, deadline) = (last, 0, invocation.deadline)
      } else if reply.header?.revision ?? 0 >= end {
        reports += 1
        if reports >= 2, try count(at: seen) == count(at: end) { return nil }
      }
    }
  }

  private func add(_ revision: Int64, _ start: Int64, _ end: Int64) {
    guard revision > start, revision <= end else { return }
    let deletion: Deletion = Deletion(
      revision: revision, keys: (newest?.revision == revision ? newest?.keys ?? 0 : 0) + 1)
    newest = deletion
    if deletion.keys >= largest?.keys ?? 0 { largest = deletion }
  }

  private func count(at revision: Int64) throws(Failure) -> Int64 {
    let request: RangeRequest = RangeRequest(
      key: range.key, rangeEnd: range.rangeEnd, revision: revision, countOnly: true)
    return try invocation.reply(EtcdRPC.range, request) { failure in
      failure.explained
        + (failure.means(.compacted) ? "\n  a compaction came between: run the command again" : "")
    }.count
  }

  private static func reply(_ update: WatchStream.Update) throws(Failure) -> WatchResponse {
    switch update {
    case .reply(let reply): return reply
    case .ended(let reason):
      throw Failure(
        .error,
        "\(reason ?? "the watch was ended by the server")\n  --rev and --at need no search for the newest deletion"
      )
    }
  }

  private static let silence: Failure = Failure(
    .error,
    "the search for the newest deletion got no reply: raise --command-timeout, or name the state with --rev or --at. "
      + "The gRPC proxy of Go etcd never replies to it")
}
