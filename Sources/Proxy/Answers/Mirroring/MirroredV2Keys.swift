import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdMirror
import EtcdServices
import EtcdTelemetry
import EtcdUpstream
import EtcdV2Tree
import EtcdWire

/// Answers reads and watches of `/v2/keys` from the mirror, with the code of a member.
package final class MirroredV2Keys: ProxyState, ExchangeHandler, V2KeyServer {
  package var metrics: V2Metrics = V2Metrics()
  package let loop: EventLoop
  private let host: V2MirrorHost
  /// Gets the requests that the copy turns out not to cover.
  private let next: any ExchangeHandler
  /// Counts the reads that either mirror answers.
  private let v3Host: MirrorHost
  private let order: RevisionOrder
  private lazy var watches: V2Watches = V2Watches(self)

  package init(_ v3Host: MirrorHost, _ link: ClusterLink, next: any ExchangeHandler) {
    (self.v3Host, self.next, loop) = (v3Host, next, link.loop)
    order = link.order
    order.newestV2Index = 0
    host = V2MirrorHost(v3Host.mirror.options, link.members, log: link.log)
  }

  package func start() { host.start() }
  package func close() { host.close() }

  /// Call it at the end of each turn of the loop.
  package func endTurn() { watches.deliver() }

  package func dropState(_ reason: StateLoss) { if reason == .historyChanged { host.dropState() } }

  package func drain(_ done: @escaping () -> Void) {
    tree.breakHistory()
    watches.deliver()
    done()
  }

  // MARK: Requests

  package func mayServe(_ exchange: Exchange) -> Bool {
    (exchange.method == .get || exchange.method == .head) && exchange.didReceiveAll && host.mirror.isLoaded
      && exchange.target.starts(with: Self.path)
  }

  package func requestBegan(_ exchange: Exchange) {
    guard let target = mirroredTarget(of: exchange) else { return next.requestBegan(exchange) }
    (exchange.userData, exchange.requestOwner) = (V2Call(exchange, target, path: target.text), .v2Mirror)
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    exchange.consumed(bytes.count)
  }
  package func requestEnded(_ exchange: Exchange) {
    (exchange.userData as? V2Call).map(V2Keys(self, watches).handle)
  }
  package func requestCancelled(_ exchange: Exchange) { (exchange.userData as? V2Call)?.cancelled() }
  package func exchangeDrained(_ exchange: Exchange) { (exchange.userData as? V2Call)?.whenDrained?() }
  package func awaitsBody(_ exchange: Exchange) -> Bool { false }

  /// Nil for requests that members must answer.
  private func mirroredTarget(of exchange: Exchange) -> RequestTarget? {
    guard let target = RequestTarget(exchange.target) else { return nil }
    // Members redirect paths such as `/v2/keys//a`.
    let path = target.text
    let clean = path.cleanPath
    guard clean == path || clean + "/" == path else { return nil }
    return clean == V2Keys.prefix || clean.hasPrefix(V2Keys.prefix + "/") ? target : nil
  }
  private static let path = V2Keys.prefix.bytes

  private func passOn(_ call: V2Call) { next.requestBegan(call.exchange) }

  // MARK: Interfaces of the services

  package var tree: V2Store { host.mirror.tree }
  package var clusterID: ClusterID { host.mirror.head.clusterID }
  package var raftPosition: (index: UInt64, term: UInt64) {
    (host.mirror.head.raftIndex, host.mirror.head.raftTerm)
  }

  /// Waits until the mirror may answer. Everybody may read: otherwise the mirror would have no keys.
  package func admit(_ request: V2Request, toKey key: String, _ call: V2Call, _ done: @escaping (Bool) -> Void)
  {
    let serve: (Bool) -> Void = { [self] isOld in
      if isOld { call.exchange.replyFields.add("etcd-stale-seconds", "\(host.staleSeconds)") }
      v3Host.answered += 1
      done(true)
    }
    switch access(to: request) {
    case .passOn: passOn(call)
    case .now(let isOld): serve(isOld)
    case .afterConfirmation:
      host.confirm { [self] outcome in
        if call.isOver { return }
        if outcome == .current { return serve(false) }
        // An outage may have begun meanwhile.
        if case .now(let isOld) = access(to: request) { serve(isOld) } else { passOn(call) }
      }
    }
  }

  private func access(to request: V2Request) -> MirrorAccess {
    host.mirror.access(to: request, served: order.newestV2Index ?? 0, isOutage: host.isOutage, now: host.now)
  }

  package func execute(
    _ request: V2Request, isLarge: (() -> Void)?, _ done: @escaping (Result<V2Event, V2Error>) -> Void
  ) { read(request, isLarge: isLarge, done) }

  package func readLarge(_ request: V2Request, _ call: V2Call, began: Instant) { passOn(call) }
}
