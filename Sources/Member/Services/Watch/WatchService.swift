import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMVCC
import EtcdStateMachine
import EtcdTelemetry
import EtcdWatchers
import EtcdWire

/// The Watch RPC: one stream carries many watchers. As etcd 3.4: etcdserver/api/v3rpc/watch.go.
///
/// Events are encoded directly into the output of their stream. When that is full, the hub pauses the stream's watchers; once the
/// client has read, they catch up from the store's history.
package final class WatchService: Service {
  package static let name = "etcdserverpb.Watch"
  /// Watches of the server itself. They share the hub with those of clients.
  package let internalWatches: InternalWatches
  package private(set) var times: WatchTimes = WatchTimes()
  private let store: Store
  private let hub: WatchHub
  private let rights: CallerRights?
  private let review: WatchReview?
  private unowned let status: any ServerStatus
  private let loop: EventLoop
  private let readIndex: ReadIndex?
  /// Longest message of a fragmented reply.
  private let messageLimit: Int
  /// Calls by the index of their stream in the hub.
  private var calls: [Int: ServerCall] = [:]
  /// Ending a revoked stream calls `deliver` again.
  private var isCancelingRevoked: Bool = false

  /// Calls back when everything is applied that was committed before, or with the reason for the failure.
  package typealias ReadIndex = (@escaping (RPCStatus?) -> Void) -> Void

  /// Without a `readIndex`, progress is that of the hub.
  package init(
    store: Store, hub: WatchHub, rights: CallerRights?, status: any ServerStatus, loop: EventLoop,
    messageLimit: Int, readIndex: ReadIndex? = nil
  ) {
    self.store = store
    self.hub = hub
    self.rights = rights
    review = rights.map { WatchReview($0, hub) }
    self.status = status
    internalWatches = InternalWatches(hub, loop)
    self.loop = loop
    self.messageLimit = messageLimit
    self.readIndex = readIndex
  }

  package func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    let request = try decode(WatchRequest.self, message)
    let stream = openStream(call)
    switch request.requestUnion {
    case .createRequest(let create)?: try self.create(create, stream, call)
    case .cancelRequest(let cancel)?:
      deliver()
      self.cancel(cancel.watchID, call)
    case .progressRequest?: requestProgress(of: stream, call)
    case nil: break
    }
  }

  /// A stream is opened by the first message: a client that sends none watches nothing.
  private func openStream(_ call: ServerCall) -> StreamID {
    if let stream = call.state as? WatchStreamState { return stream.id }
    let stream = WatchStreamState(hub.openStream(now: loop.now))
    call.state = stream
    calls[stream.id.index] = call
    return stream.id
  }

  private func create(_ request: WatchCreateRequest, _ stream: StreamID, _ call: ServerCall) throws(RPCStatus) {
    // Earlier events go first: the header of the reply has a later revision.
    deliver()
    guard !call.isFinished else { return }
    let began: Instant = loop.clock
    defer { times.creations.observe(loop.clock - began) }
    let header: ResponseHeader = status.header()
    func refuse(_ reason: String) {
      call.send(WatchResponse(header: header, watchID: -1, created: true, canceled: true, cancelReason: reason))
    }
    if let refusal = request.filterRefusal { return refuse(refusal.description) }
    do throws(RPCStatus) {
      let user: Credential? = try rights?.enforced?.requireRights(toWatch: request, call)
      review?.admitted(user, on: call)
    } catch {
      if status.mayLag(behind: call) { throw error }
      return refuse(error.description)
    }
    do throws(WatchRefusal) {
      let id: Int64 = try hub.create(
        on: stream, key: request.key, rangeEnd: request.rangeEnd, startRevision: request.startRevision,
        options: WatchOptions(request), requestedID: request.watchID)
      call.hold(Limits.Watch.watcherOverheadBytes + request.key.count + request.rangeEnd.count)
      call.send(WatchResponse(header: header, watchID: id, created: true))
    } catch { refuse(error.reason) }
  }

  /// The hub's output must have nothing more for this watcher.
  private func cancel(_ watchID: Int64, _ call: ServerCall, reason: String = "") {
    guard let stream: StreamID = (call.state as? WatchStreamState)?.id else { return }
    let count = hub.watcherCount(of: stream)
    guard hub.cancel(watchID, on: stream) else { return }
    // Keys differ in length; on average this is right, and it ends at zero.
    call.hold(-(call.heldBytes / count))
    call.send(WatchResponse(header: status.header(), watchID: watchID, canceled: true, cancelReason: reason))
  }

  /// Cancels watchers whose user was deleted, has a new password, or has lost the permission.
  private func cancelRevoked() {
    guard let review, review.isDue, !isCancelingRevoked else { return }
    isCancelingRevoked = true
    defer { isCancelingRevoked = false }
    for revoked in review.step(calls) {
      if revoked.reason.needsNewToken {
        // The token belongs to the stream. Clients can resume the watchers of a failed stream, but not a watcher that was canceled.
        revoked.call.refuse(revoked.reason)
      } else {
        cancel(revoked.watchID, revoked.call, reason: revoked.reason.description)
      }
    }
    if review.isDue { loop.post {} }
  }

  /// The reply has at least the newest revision of the time of the request. API servers of Kubernetes hold lists back until their caches have
  /// seen that revision. If a member were a moment behind, they would ask again only after 100 ms.
  private func requestProgress(of stream: StreamID, _ call: ServerCall) {
    guard let readIndex else { return hub.requestProgress(on: stream, into: &hub.output) }
    readIndex { [weak self, weak stream = call.state as? WatchStreamState] _ in
      // If there is no leader, the reply tells how far this member is.
      guard let self, let stream else { return }
      hub.requestProgress(on: stream.id, into: &hub.output)
    }
  }

  // MARK: Events

  /// Sends the events that the hub has gathered, in order, except to users who have lost the permission. That can end any stream.
  package func deliver() {
    cancelRevoked()
    guard !hub.output.isEmpty else { return }
    var output = WatchOutput()
    swap(&output, &hub.output)
    let header = status.header()
    var ended: Set<WatcherName> = []
    let began: Instant = loop.clock
    var (emptyCount, eventCount): (Int, Int) = (0, 0)
    for delivery in output.deliveries {
      let events: Int = output.eventCount(of: delivery)
      hub.eventsSent(events)
      if events == 0 { emptyCount += 1 } else { eventCount += events }
      guard let call = calls[delivery.stream.index] else {
        internalWatches.receive(delivery, of: output)
        continue
      }
      if !ended.isEmpty, ended.contains(WatcherName(delivery)) { continue }
      let encoding = WatchEncoding(delivery, of: output, header: header, largestBytes: hub.slice.responseBytes)
      { store.previousRecord(of: $0) }
      if let fault = encoding.fault {
        ended.insert(WatcherName(delivery))
        end(delivery, fault, call)
        continue
      }
      for message in encoding.messages(limit: messageLimit) {
        call.send(byteCount: message.size) { encoding.encode(message, to: &$0) }
      }
      if !call.canSend { hub.setPaused(delivery.stream, true) }
    }
    times.observe(loop.clock - began, responses: output.deliveries.count, empty: emptyCount, events: eventCount)
    if hub.output.isEmpty {
      output.removeAll()
      hub.output = output
    }
  }

  /// Ends a watcher whose events cannot be sent.
  private func end(_ delivery: WatchDelivery, _ fault: WatchEncoding.Fault, _ call: ServerCall) {
    _ = hub.cancel(delivery.watchID, on: delivery.stream)
    switch fault {
    case .pairCompacted(let revision):
      // The client may watch again from the revision in this message. It must be newer than the one that failed.
      let end = delivery.compacted(to: max(store.compactRevision, revision + 1))
      let encoding = WatchEncoding(end, of: WatchOutput(), header: status.header())
      for message in encoding.messages(limit: .max) {
        call.send(byteCount: message.size) { encoding.encode(message, to: &$0) }
      }
    case .tooLarge:
      let reason: String = "etcdserver: the changes of one revision are too large to be watched at once"
      call.send(
        WatchResponse(header: status.header(), watchID: delivery.watchID, canceled: true, cancelReason: reason))
    }
  }

  package func drained(_ call: ServerCall) {
    guard let stream = call.state as? WatchStreamState else { return }
    hub.setPaused(stream.id, false)
    // This may be the end of a turn. The watchers catch up in the next one, which must not wait for an event.
    loop.post {}
  }

  package func cancelled(_ call: ServerCall) {
    // The hub will use the index again: events of this stream must not reach the next one.
    if call.state != nil { deliver() }
    guard let stream = call.state as? WatchStreamState else { return }
    calls[stream.id.index] = nil
    hub.closeStream(stream.id)
    call.state = nil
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
