import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdServices
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// Sends very large directories of the v2 API.
///
/// A thread sorts and prints the directory as it was at one index, one directory at a time. The client receives the text as fast as it reads. Clients that read the
/// same directory share the text while the tree does not change.
final class V2Listings {
  private unowned let api: V2API
  /// The newest text, kept while any client reads.
  private var latest: Listing?
  /// Ordered by progress: the one that made none for the longest time is first.
  private var transfers: [Transfer] = []

  init(_ api: V2API) { self.api = api }

  private struct Request {
    let query: V2Request
    let call: V2Call
    let began: Instant
  }

  /// A printed directory.
  private final class Listing {
    let query: V2Request
    let index: UInt64
    let text: Bytes

    init(_ request: Request, index: UInt64, _ text: Bytes) {
      query = request.query
      self.index = index
      self.text = text
    }

    func matches(_ other: V2Request) -> Bool { query.path == other.path && query.recursive == other.recursive }
  }

  /// A reply that is being sent to one client.
  private final class Transfer {
    let call: V2Call
    let listing: Listing
    var sentBytes = 0
    init(_ call: V2Call, _ listing: Listing) {
      self.call = call
      self.listing = listing
    }
  }

  func read(_ request: V2Request, _ call: V2Call, _ began: Instant) {
    let request = Request(query: request, call: call, began: began)
    var index: UInt64 = 0
    api.member.longWork.begin { [unowned self] in
      replyOrPrint(request, &index)
    } _: { [unowned self] text in
      if request.call.isOver { return }
      let listing = Listing(request, index: index, text)
      latest = listing
      reply(request, listing)
    }
  }

  /// Replies with the newest text if it is still valid. Otherwise returns the work that prints the directory as of `index`.
  private func replyOrPrint(_ request: Request, _ index: inout UInt64) -> LongWork.Work? {
    if request.call.isOver { return nil }
    // The remaining seconds to live change without an event.
    if let latest, latest.matches(request.query), latest.index == api.tree.index, !api.tree.hasExpiringKeys {
      reply(request, latest)
      return nil
    }
    api.tree.unixNow = api.loop.wallNanoseconds
    let event: @Sendable () -> V2Event
    do throws(V2Error) {
      event = try api.tree.listing(request.query.path, recursive: request.query.recursive)
    } catch {
      request.call.fail(error.forClient)
      return nil
    }
    index = api.tree.index
    return { event().clientLine() }
  }

  // MARK: Sending

  private func reply(_ request: Request, _ listing: Listing) {
    let call = request.call
    var headers = api.headers(index: listing.index)
    headers.add("content-length", String(listing.text.count))
    call.begin(headers)
    let transfer = Transfer(call, listing)
    transfers.append(transfer)
    call.whenGone = { [unowned self] in
      transfers.removeAll { $0 === transfer }
      transfer.call.whenDrained = nil
      if transfers.isEmpty { latest = nil }
    }
    call.whenDrained = { [unowned self] in sendMore(transfer) }
    api.metrics.requests[request.query.method]?.durations.observe(api.loop.clock - request.began)
    sendMore(transfer)
    dropSlowest()
  }

  private func sendMore(_ transfer: Transfer) {
    let call = transfer.call
    transfers.removeAll { $0 === transfer }
    transfer.listing.text.withSpan { text in
      while transfer.sentBytes < text.count, call.exchange.canSend {
        let end = min(text.count, transfer.sentBytes + Limits.Range.stepBytes)
        call.send(text.extracting(transfer.sentBytes..<end))
        transfer.sentBytes = end
      }
    }
    if transfer.sentBytes < transfer.listing.text.count { return transfers.append(transfer) }
    call.finish()
    if transfers.isEmpty { latest = nil }
  }

  /// Ends the transfers without progress while the texts take too much memory.
  private func dropSlowest() {
    while transfers.count > 1, textBytes > Limits.V2.listedBytes {
      let slowest = transfers.removeFirst()
      slowest.call.abort()
    }
  }

  private var textBytes: Int {
    var seen: Set<ObjectIdentifier> = []
    return transfers.reduce(0) { sum, transfer in
      seen.insert(ObjectIdentifier(transfer.listing)).inserted ? sum + transfer.listing.text.count : sum
    }
  }
}
