import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdOfflineCommands
import EtcdV3Support
import EtcdWire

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
  /// The revision after which the history has been read, and whether it has deletions before the newest one.
  private var searched: (start: Int64, hasEarlier: Bool) = (0, false)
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
      searched = (start, false)
      if let compacted: Int64 = try read(after: start, through: end, { if $2 { add(deletionAt: $1) } }) {
        (compactedRevision, newest) = (compacted, nil)
      } else {
        (end, length) = (start, min(length, .max / Limits.Undelete.searchGrowth) * Limits.Undelete.searchGrowth)
      }
    }
    return newest
  }

  /// The keys that deletions before `deletion` have left missing. Follows a series of deletions back to its start, as far as the history
  /// reaches. Call it after `newest`.
  func missingKeys(before deletion: Int64, through end: Int64) throws -> (
    keys: MissingKeys.Earlier, isPartial: Bool
  )? {
    var start: Int64 = searched.start
    func mayContinue(before first: Int64) -> Bool {
      start > compactedRevision ?? 1 && first - start < Limits.Undelete.seriesGap
    }
    guard searched.hasEarlier || mayContinue(before: deletion) else { return nil }
    while true {
      var missing: MissingKeys = MissingKeys()
      if let compacted: Int64 = try read(
        after: start, through: end, { missing.note($0, at: $1, isDeletion: $2) })
      {
        (compactedRevision, start) = (compacted, compacted)
        if start >= deletion { return nil }
        continue
      }
      let found: MissingKeys.Earlier = missing.earlier(than: deletion)
      guard found.lastBefore == nil, !missing.isPartial, mayContinue(before: found.start) else {
        return (found, missing.isPartial)
      }
      start = max(compactedRevision ?? 1, end - (end - start) * Limits.Undelete.searchGrowth)
    }
  }

  /// All changes that the history has after its compaction. Advances `compactedRevision` if another compaction comes between.
  func changes(through end: Int64) throws -> MissingKeys {
    var missing: MissingKeys = MissingKeys()
    while let start: Int64 = compactedRevision, start < end,
      let compacted: Int64 = try read(after: start, through: end, { missing.note($0, at: $1, isDeletion: $2) })
    { compactedRevision = compacted }
    return missing
  }

  /// Reads the events of a window. Returns the revision of a compaction that has removed some of them.
  ///
  /// The window has ended when an event behind it arrives. Otherwise only a report of progress tells, which members of Go etcd before 3.4.25
  /// and 3.5.8 send too early. So two reports without an event between them are needed, and the number of keys must agree.
  private func read(
    after start: Int64, through end: Int64,
    _ visit: (_ key: Bytes, _ revision: Int64, _ isDeletion: Bool) -> Void
  ) throws -> Int64? {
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
        for event in reply.events {
          guard let pair: KeyValue = event.kv, pair.modRevision > start, pair.modRevision <= end else {
            continue
          }
          visit(pair.key, pair.modRevision, event.type == .delete)
        }
        if last >= end, !reply.fragment { return nil }
        (seen, reports, deadline) = (last, 0, invocation.deadline)
      } else if reply.header?.revision ?? 0 >= end {
        reports += 1
        if reports >= 2, try count(at: seen) == count(at: end) { return nil }
      }
    }
  }

  private func add(deletionAt revision: Int64) {
    if let newest, newest.revision != revision { searched.hasEarlier = true }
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
