import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTelemetry
import EtcdV2Tree

/// Answers reads of large directories and values as deferred work. Equal reads share one walk of the tree and one body.
///
/// A read arrives here after its permission was checked and, with `quorum`, after its read index. It joins the group of equal reads whose
/// printing has not begun, and the whole group gets the state that its newest member has found. So no reply is older than its request,
/// and the same holds for the clock from which the times to live are computed. A v2 permission covers a whole reply or none of it, so the
/// text does not depend on the caller.
package final class V2Listings {
  /// Separate, so that an ordinary directory does not wait for a huge one.
  private let short: Queue
  private let long: Queue

  package init(_ server: any V2KeyServer) {
    short = Queue(server, waitsForMemory: false)
    long = Queue(server, waitsForMemory: true)
  }

  /// The number of texts that have been printed.
  package var printCount: Int { short.printCount + long.printCount }

  /// - Parameter method: the label of the request in the metrics.
  func reply(to call: V2Call, with listing: V2Listing, method: String, began: Instant) {
    (listing.isLong ? long : short).add(Reader(call: call, method: method, began: began), listing)
  }
}

private struct Reader {
  let call: V2Call
  let method: String
  let began: Instant
}

/// Prints one listing at a time, which bounds the memory of unfinished texts.
private final class Queue {
  private struct Group {
    var listing: V2Listing
    var readers: [Reader] = []
  }

  private enum Phase {
    case idle
    case printing(V2ListingPrinter)
    case replying(SharedBody)
  }

  private unowned let server: any V2KeyServer
  private let waitsForMemory: Bool
  private var groups: [V2Listing.Query: Group] = [:]
  /// The queries of `groups`, oldest first.
  private var order: ArraySlice<V2Listing.Query> = []
  private var phase: Phase = .idle
  /// Those who wait for the current text, and the index that it shows.
  private var readers: ArraySlice<Reader> = []
  private var index: UInt64 = 0
  /// The last text, which answers further reads for as long as it is exact.
  private var kept: (body: SharedBody, validity: V2ListingPrinter.Validity)?
  private(set) var printCount: Int = 0
  private lazy var job: DeferredWork = DeferredWork(server.loop) { [unowned self] in step() }
  private lazy var release: Timer = Timer(server.loop) { [unowned self] in kept = nil }
  private lazy var memoryCheck: Timer = Timer(server.loop) { [unowned self] in job.wake() }

  init(_ server: any V2KeyServer, waitsForMemory: Bool) {
    self.server = server
    self.waitsForMemory = waitsForMemory
  }

  func add(_ reader: Reader, _ listing: V2Listing) {
    if let body: SharedBody = keptBody(for: listing) { return reply(to: reader, body, index: listing.index) }
    if groups[listing.query] == nil { order.append(listing.query) }
    groups[listing.query, default: Group(listing: listing)].readers.append(reader)
    groups[listing.query]?.listing = listing
    job.wake()
  }

  private func keptBody(for listing: V2Listing) -> SharedBody? {
    guard let kept, kept.validity.covers(listing, unixNow: server.loop.wallNanoseconds) else { return nil }
    return kept.body
  }

  private func step() -> Bool {
    switch phase {
    case .idle: return beginGroup()
    case .printing(let printer): print(printer)
    case .replying(let body):
      if let reader: Reader = readers.popFirst() {
        reply(to: reader, body, index: index)
      } else {
        readers = []
        phase = .idle
      }
    }
    return true
  }

  /// While the oldest group waits for memory, further equal reads join it, so one text serves them all.
  private var mustWait: Bool {
    guard waitsForMemory, let query: V2Listing.Query = order.first,
      let readers: [Reader] = groups[query]?.readers,
      let waiting: Reader = readers.last(where: { !$0.call.isOver })
    else { return false }
    let isFull: Bool = waiting.call.exchange.connection?.context.budget.isFullOfSharedBodies == true
    return isFull && server.loop.now - readers[0].began < Limits.V2.memoryWaitTime
  }

  private func beginGroup() -> Bool {
    if mustWait {
      memoryCheck.once(after: Limits.V2.memoryCheckInterval)
      return false
    }
    guard let query: V2Listing.Query = order.popFirst(), let group: Group = groups.removeValue(forKey: query)
    else { return false }
    readers = group.readers.filter { !$0.call.isOver }[...]
    index = group.listing.index
    if readers.isEmpty { return true }
    if let body: SharedBody = keptBody(for: group.listing) {
      phase = .replying(body)
    } else {
      kept = nil
      phase = .printing(V2ListingPrinter(group.listing, unixNow: server.loop.wallNanoseconds))
    }
    return true
  }

  private func print(_ printer: V2ListingPrinter) {
    guard let text: Bytes = printer.step(nodes: server.tree.listedNodes) else { return }
    printCount += 1
    let body: SharedBody = SharedBody(text)
    phase = .replying(body)
    guard text.count <= Limits.V2.keptListingBytes else { return }
    kept = (body, printer.validity)
    release.once(after: Limits.V2.keptListingTime)
  }

  private func reply(to reader: Reader, _ body: SharedBody, index: UInt64) {
    reader.call.reply(server.headers(index: index), sharing: body)
    server.metrics.requests[reader.method]?.durations.observe(server.loop.clock - reader.began)
  }
}
