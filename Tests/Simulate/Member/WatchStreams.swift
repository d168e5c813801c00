import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire

/// Who gets the messages of a watch stream: a client of the simulation, or a proxy.
protocol WatchClient: AnyObject {
  /// Too much is under way: the stream's watchers fall behind.
  var isFull: Bool { get }
  /// The client must work with Go members too. Their responses from history have the store's revision in the header, even if
  /// more events follow, so the simulation sends such headers to this client.
  var getsGoHeaders: Bool { get }
  func post(_ message: Bytes, stream: Int)
  /// The stream has ended, and with it what had not arrived.
  func broke(_ stream: Int)
}

/// The watch streams of a simulated member or proxy. It does the work of the server's `WatchService`.
final class WatchStreams {
  private struct Line {
    let client: any WatchClient
    let number: Int
  }

  private let hub: WatchHub
  private let store: Store
  let name: String
  private let header: () -> ResponseHeader
  private let wake: () -> Void
  /// By the hub's index.
  private var lines: [Int: Line] = [:]
  /// The store has lost changes that the cluster may still have: a stream that needs them ends, and its client begins again
  /// elsewhere. A member's client hears of the compaction.
  private let isMirror: Bool

  init(
    hub: WatchHub, store: Store, name: String, isMirror: Bool = false, header: @escaping () -> ResponseHeader,
    wake: @escaping () -> Void
  ) {
    (self.hub, self.store, self.name, self.isMirror) = (hub, store, name, isMirror)
    (self.header, self.wake) = (header, wake)
  }

  /// Opens a stream with a watcher for each request.
  func open(_ requests: [WatchCreateRequest], for client: any WatchClient, _ number: Int, now: Instant) {
    // The hub may use the index of a closed stream again, whose events must not reach the new one.
    deliver()
    let stream = hub.openStream(now: now)
    lines[stream.index] = Line(client: client, number: number)
    for request in requests {
      var reply = WatchResponse(header: header())
      reply.created = true
      do throws(WatchRefusal) {
        reply.watchID = try hub.create(
          on: stream, key: request.key, rangeEnd: request.rangeEnd, startRevision: request.startRevision,
          options: WatchOptions(request), requestedID: request.watchID)
      } catch {
        reply.canceled = true
        reply.cancelReason = error.reason
      }
      client.post(reply.encoded(), stream: number)
    }
    wake()
  }

  private func stream(_ number: Int) -> StreamID? {
    lines.first { $0.value.number == number }.map { StreamID($0.key) }
  }

  func close(_ number: Int) {
    guard let stream = stream(number) else { return }
    lines[stream.index] = nil
    hub.closeStream(stream)
  }

  func setPaused(_ number: Int, _ isPaused: Bool) {
    guard let stream = stream(number) else { return }
    hub.setPaused(stream, isPaused)
    if !isPaused { wake() }
  }

  func requestProgress(_ number: Int) {
    guard let stream = stream(number) else { return }
    hub.requestProgress(on: stream, into: &hub.output)
    wake()
  }

  /// The process has ended: who was connected to it notices.
  func breakAll() {
    let old = lines
    lines = [:]
    for line in old.values { line.client.broke(line.number) }
  }

  func closeAll() {
    let old = lines.sorted { $0.key < $1.key }
    for (stream, _) in old { hub.closeStream(StreamID(stream)) }
    lines = [:]
    for (_, line) in old { line.client.broke(line.number) }
  }

  /// As the server's `WatchService`.
  func deliver() {
    guard !hub.output.isEmpty else { return }
    var output = WatchOutput()
    swap(&output, &hub.output)
    let header = header()
    var ended: Set<WatcherName> = []
    for var delivery in output.deliveries {
      hub.eventsSent(output.eventCount(of: delivery))
      guard let line = lines[delivery.stream.index], !ended.contains(WatcherName(delivery)) else { continue }
      if case .history = delivery.kind, line.client.getsGoHeaders { delivery.revision = hub.revision }
      var encoding = WatchEncoding(delivery, of: output, header: header) { [store] in
        store.previousRecord(of: $0)
      }
      if isMirror, delivery.isCompacted || encoding.fault != nil {
        close(line.number)
        line.client.broke(line.number)
        continue
      }
      if case .pairCompacted(let revision)? = encoding.fault {
        _ = hub.cancel(delivery.watchID, on: delivery.stream)
        ended.insert(WatcherName(delivery))
        let end = delivery.compacted(to: max(store.compactRevision, revision + 1))
        encoding = WatchEncoding(end, of: output, header: header)
      }
      for message in encoding.messages(limit: 400) {
        let response: Bytes = Bytes(encoding: message.size) { encoding.encode(message, to: &$0) }
        line.client.post(response, stream: line.number)
      }
      if line.client.isFull { hub.setPaused(delivery.stream, true) }
    }
  }
}

extension WatchDelivery {
  fileprivate var isCompacted: Bool {
    if case .compacted = kind { return true }
    return false
  }
}

extension WatchOptions {
  fileprivate init(_ request: WatchCreateRequest) {
    self = []
    if request.filters.contains(.noput) { insert(.noPuts) }
    if request.filters.contains(.nodelete) { insert(.noDeletes) }
    if request.prevKv { insert(.previousPair) }
    if request.progressNotify { insert(.progressNotify) }
    if request.fragment { insert(.fragment) }
  }
}
