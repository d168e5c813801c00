import EtcdBase
import EtcdEvent
import EtcdWire

/// Several watches over one stream. If the stream breaks, it is reopened, and each watch continues after the last revision that
/// it has seen. As etcd 3.4: clientv3/watch.go.
package final class WatchStream {
  /// News of a watch. `watch` returns the number that identifies it.
  package enum Update {
    /// Events, progress, or the reply that ends it.
    case reply(WatchResponse)
    /// The watch has ended: the server refused or cancelled it (`reason` is nil if it gave none), or the connection failed for
    /// good.
    case ended(reason: String?)
  }

  private struct Watching {
    var request: WatchCreateRequest
    /// The server's ID for the watch on the current stream.
    var serverID: Int64?
    /// 0 until a server has named it.
    var cluster: UInt64 = 0
  }

  private let client: Client
  private let onUpdate: (Int, Update) -> Void
  private var watches: [Int: Watching] = [:]
  /// Watches whose creation the server has not confirmed on this stream. It confirms them in order.
  private var unconfirmed: [Int] = []
  private var lastNumber = 0
  /// The number of consecutive refusals because of the token.
  private var refusals = 0
  /// During an outage, a proxy stays connected and fails each call at once, so the backoff between connection attempts does not apply.
  private var backoff: Backoff = Backoff(
    from: Limits.Client.retryInterval, upTo: Limits.Client.streamRetryInterval)
  private var stream: RPC?
  private var timer: Timer?

  package init(_ client: Client, _ onUpdate: @escaping (_ watch: Int, _ news: Update) -> Void) {
    self.client = client
    self.onUpdate = onUpdate
  }

  deinit { stream?.cancel() }

  /// Starts a watch and returns its number.
  package func watch(_ request: WatchCreateRequest) -> Int {
    lastNumber += 1
    watches[lastNumber] = Watching(request: request)
    if stream == nil, timer == nil { open() } else { create(lastNumber) }
    return lastNumber
  }

  /// Requests a reply without events that holds the current revision of all watches.
  package func requestProgress() {
    stream?.send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())))
  }

  private func reopen(after failure: RPCFailure?) {
    client.renewToken(after: failure) { [weak self] failure in
      if let failure { self?.broke(failure) } else { self?.open() }
    }
  }

  private func open() {
    timer = nil
    unconfirmed = []
    stream = client.open(
      EtcdRPC.watch, RPCOptions(requiresLeader: true),
      onMessage: { [weak self] in self?.received($0) }, onEnd: { [weak self] in self?.broke($0) })
    for number in watches.keys.sorted() {
      watches[number]?.serverID = nil
      create(number)
    }
  }

  private func create(_ number: Int) {
    guard let stream, let watching = watches[number] else { return }
    unconfirmed.append(number)
    var request: WatchCreateRequest = watching.request
    // An idle watch could otherwise not move to another endpoint once its revision is compacted.
    if client.longLivedBalancer != nil { request.progressNotify = true }
    stream.send(WatchRequest(requestUnion: .createRequest(request)))
  }

  private func received(_ bytes: ByteSpan) {
    guard let reply = try? WatchResponse(decoding: bytes) else { return }
    if reply.created { return created(reply) }
    if wantsToken(reply) { return reopenWithNewToken() }
    // A reply to a progress request belongs to no watch: report it to all.
    for (number, watching) in watches where reply.watchID == -1 || watching.serverID == reply.watchID {
      advance(number, reply)
    }
  }

  private func created(_ reply: WatchResponse) {
    guard !unconfirmed.isEmpty else { return }
    backoff.reset()
    if wantsToken(reply) { return reopenWithNewToken() }
    let number = unconfirmed.removeFirst()
    if reply.watchID == -1 || reply.canceled && !reply.cancelReason.isEmpty {
      return end(number, reply.cancelReason)
    }
    // DNS may lead to another cluster by now, in which the watch's revision means nothing.
    if client.longLivedBalancer != nil, let cluster = reply.header?.clusterID, cluster != 0 {
      guard [0, cluster].contains(watches[number]?.cluster) else {
        stream?.send(WatchRequest(requestUnion: .cancelRequest(WatchCancelRequest(watchID: reply.watchID))))
        return end(number, "the endpoint now belongs to another cluster")
      }
      watches[number]?.cluster = cluster
    }
    refusals = 0
    watches[number]?.serverID = reply.watchID
    // Set the revision, so that no event is lost if the stream breaks before the first one.
    if watches[number]?.request.startRevision == 0 {
      watches[number]?.request.startRevision = (reply.header?.revision ?? 0) + 1
    }
  }

  /// True if a watch was refused or canceled because its token has expired, is too old or was revoked.
  private func wantsToken(_ reply: WatchResponse) -> Bool {
    guard reply.canceled, refusals < Limits.Client.attempts else { return false }
    return [RPCStatus.invalidAuthToken, .authOldRevision, .userEmpty].contains {
      reply.cancelReason.hasSuffix($0.message) && client.wantsToken(RPCFailure($0))
    }
  }

  /// Reopens the stream with a new token. As etcd 3.4: clientv3/watch.go, shouldRetryWatch.
  private func reopenWithNewToken() {
    refusals += 1
    stream?.cancel()
    broke(nil)
  }

  private func advance(_ number: Int, _ reply: WatchResponse) {
    if reply.canceled {
      if reply.compactRevision != 0 { onUpdate(number, .reply(reply)) }
      return end(number, reply.compactRevision != 0 || reply.cancelReason.isEmpty ? nil : reply.cancelReason)
    }
    if let last = reply.events.last?.kv { watches[number]?.request.startRevision = last.modRevision + 1 }
    let isProgress: Bool = reply.events.isEmpty && reply.watchID != -1
    if isProgress, client.longLivedBalancer != nil, let request = watches[number]?.request {
      watches[number]?.request.startRevision = max(request.startRevision, (reply.header?.revision ?? 0) &+ 1)
      guard request.progressNotify else { return }
    }
    onUpdate(number, .reply(reply))
  }

  private func end(_ number: Int, _ reason: String?) {
    watches[number] = nil
    onUpdate(number, .ended(reason: reason))
  }

  private func broke(_ failure: RPCFailure?) {
    stream = nil
    // A member ends the streams of a user whose password was changed.
    if let failure, client.wantsToken(failure), refusals < Limits.Client.attempts {
      refusals += 1
    } else if let failure, failure.isFinal {
      for number in watches.keys.sorted() { end(number, failure.description) }
      return
    }
    timer = Timer(client.loop, after: backoff.next()) { [weak self] in self?.reopen(after: failure) }
  }
}
