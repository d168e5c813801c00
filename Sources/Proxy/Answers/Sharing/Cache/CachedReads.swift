import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdPolicy
import EtcdTelemetry
import EtcdWire

/// Answers serializable reads from `RangeCache`, and keeps that in step with the cluster: it watches the ranges of kept replies, and sees
/// the writes that pass through this proxy.
///
/// The watches require a leader: a member cut off from the others would keep outdated replies alive.
package final class CachedReads: AnswerSource, WatchOwner {
  private let link: ClusterLink
  /// It holds this cache as the owner of its watchers. The list of sources holds both.
  private unowned let watches: SharedWatches
  private var cache: RangeCache = RangeCache()
  private var watchers: [KeyRange: WatchTable.WatcherID] = [:]
  private var ranges: [WatchTable.WatcherID: KeyRange] = [:]
  /// Ranges that were read once. A second read makes them worth a watch.
  private var seenOnce: Set<KeyRange> = []

  package init(_ link: ClusterLink, _ watches: SharedWatches) { (self.link, self.watches) = (link, watches) }

  package var traceName: String? { "cache" }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    let written: [KeyRange]
    switch call.kind {
    case .put: written = [KeyRange(try message.decoded(PutRequest.self).key, [])]
    case .deleteRange:
      let delete = try message.decoded(DeleteRangeRequest.self)
      written = [KeyRange(delete.key, delete.rangeEnd)]
    case .txn: written = try call.txn(message).writtenRanges
    default:
      guard call.head.isAnonymous, try EncodedRange.isSerializable(message) else { return false }
      return try read(call, message)
    }
    if !written.isEmpty {
      call.onRevision = { [self] revision in for range in written { wrote(range, at: revision) } }
    }
    return false
  }

  private func read(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    let key = Self.key(of: message, hiddenKeyBytes: call.hiddenKeyBytes)
    if let reply = cache.reply(to: key, at: link.loop.now, floor: max(link.order.floor, call.lowestRevision)) {
      call.sendRestored(reply)
      return true
    }
    let request = try message.decoded(RangeRequest.self)
    // Reads at a revision are not kept: nothing would tell of that revision's compaction.
    guard request.revision <= 0 else { return false }
    guard message.count <= Limits.GRPCProxy.trackedKeyBytes else {
      cache.countMiss()
      return false
    }
    let range = KeyRange(request.key, request.rangeEnd)
    missed(range)
    guard cache.isTracked(range) else { return false }
    call.onReply = { [self] reply in
      cache.keep(
        reply, to: key, range, revision: reply.withSpan(ReplyHeader.revision) ?? 0, at: link.loop.now)
    }
    return false
  }

  /// The request with its absolute keys. A reply is kept as the client gets it, so nested namespaces that read the same keys each have
  /// their own.
  static func key(of request: ByteSpan, hiddenKeyBytes: Int) -> Key {
    Key(
      Bytes(encoding: request.count + 4) { writer in
        writer.raw(request)
        writer.bigEndian(UInt32(truncatingIfNeeded: hiddenKeyBytes))
      })
  }

  package var isInUse: Bool { cache.rangeCount > 0 }

  /// A write through this proxy has changed these keys, and its client must not read older data.
  package func wrote(_ keys: KeyRange, at revision: Int64) { cache.wrote(keys, at: revision) }

  package func dropState(_ reason: StateLoss) { if reason != .leasesChanged { cache.clear() } }

  /// As etcd 3.4: proxy/grpcproxy/metrics.go.
  package func appendMetrics(to text: inout MetricsText) {
    text.gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits", cache.hits)
    text.gauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached", cache.count)
    text.gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses", cache.misses)
  }

  // MARK: The watches

  /// No reply to a serializable read of this range was kept.
  private func missed(_ range: KeyRange) {
    if range.key.isEmpty { return }
    guard cache.isTracked(range) || seenOnce.remove(range) != nil else {
      if seenOnce.count >= Limits.GRPCProxy.rememberedRanges { seenOnce.removeAll() }
      seenOnce.insert(range)
      cache.countMiss()
      return
    }
    for effect in cache.missed(range) {
      switch effect {
      case .watch(let range):
        watches.watch(self, keys: range, start: 0) { id in
          watchers[range] = id
          ranges[id] = range
        }
      case .unwatch(let range):
        guard let id = watchers.removeValue(forKey: range) else { break }
        ranges[id] = nil
        watches.cancel(id)
      }
    }
  }

  package func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {
    if let range = ranges[id] { cache.watchCreated(range, at: header.revision) }
  }

  package func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool) {
    guard let range = ranges.removeValue(forKey: id) else { return }
    watchers[range] = nil
    cache.watchEnded(range)
  }

  package func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int) {
    guard let range = ranges[id], let last = delivery.reply.events.last?.kv?.modRevision else { return }
    cache.changed(range, at: last)
  }

  /// Drops all kept replies. The next read of a range starts its watch again.
  package func watchInterrupted() {
    watchers = [:]
    for (id, range) in exchange(&ranges, with: [:]) {
      cache.watchEnded(range)
      watches.cancel(id)
    }
  }

  package func watchStreamFailed(_ status: RPCStatus) { watchInterrupted() }
}
