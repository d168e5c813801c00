import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdMirror
import EtcdUpstream
import EtcdWire

/// Notices when the cluster enables authentication.
///
/// Anonymous clients share kept replies, watches and owned keys, which no member judges again. While authentication is off everybody
/// may read those. Once it is on no anonymous client may, so everything shared ends. Owned keys are no longer read from, and become
/// free when their lease runs out. Until then writes through this proxy need not wait for that.
package final class AuthenticationMonitor: ProxyState {
  /// The last check found that members refuse anonymous clients.
  package var refusesAnonymous: Bool { refusals.attempts > 0 }
  /// Called with the members' error after each such check.
  package var onRefusal: (RPCStatus) -> Void = { _ in }
  private let link: ClusterLink
  /// Everything that clients share has a watcher there.
  private let watches: SharedWatches
  private var refusals: Backoff = Backoff()
  private var timer: Timer?
  private var isChecking: Bool = false

  package init(_ link: ClusterLink, _ watches: SharedWatches) { (self.link, self.watches) = (link, watches) }

  package func start() {
    timer = Timer(link.loop, every: Limits.GRPCProxy.accessCheckInterval) { [unowned self] in
      // Whatever clients share must end promptly, even if authentication was disabled only briefly.
      if !refusals.isPausing(at: link.loop.now) || watches.informsClients { check() }
    }
  }

  package func dropState(_ reason: StateLoss) {
    if reason == .historyChanged { refusals.reset() }
    if reason == .permissionsChanged { check() }
  }

  /// Reads from a member as an anonymous client, if anything is shared.
  private func check() {
    guard !isChecking, watches.table.watcherCount > 0 else { return }
    isChecking = true
    // Linearizable: a member cut off from the others would go on as if nothing had changed.
    link.askPermission(to: KeyRange("a".bytes, []), serializable: false) { [weak self] verdict in
      guard let self else { return }
      isChecking = false
      if verdict == .allowed { return refusals.reset() }
      guard case .refused(let refusal) = verdict, refusal.isLackOfRights else { return }
      if !refusesAnonymous {
        link.log(.info, "members refuse anonymous clients now: the replies and watches that they share end")
      }
      refusals.failed(at: link.loop.now, isRefusal: true)
      onRefusal(refusal)
    }
  }
}

extension ClusterLink {
  /// Asks whether an anonymous client may read these keys, by a read that returns none of them. As etcd 3.4: proxy/grpcproxy/watch.go,
  /// checkPermissionForWatch.
  func askPermission(to keys: KeyRange, serializable: Bool, _ done: @escaping (ReadRights.Verdict) -> Void) {
    let request = RangeRequest(
      key: keys.key, rangeEnd: keys.rangeEnd, serializable: serializable, countOnly: true)
    client.callOnce("/etcdserverpb.KV/Range", request, timeout: Limits.GRPCProxy.connectWaitTime) {
      [order] result in
      switch result {
      case .failure(let status): done(ReadRights.verdict(status))
      case .success(let reply):
        // A watch that starts now begins after this revision, even if the upstream cannot prove the progress of the one that it joins.
        if serializable { order.saw(reply.withSpan(ReplyHeader.revision) ?? 0) }
        done(.allowed)
      }
    }
  }

  /// A watch needs no quorum, but clients never retry a refused one. So a refusal, which may come from a lagging member, is confirmed.
  func askPermission(toWatch keys: KeyRange, _ done: @escaping (ReadRights.Verdict) -> Void) {
    askPermission(to: keys, serializable: true) { [self] verdict in
      if case .refused = verdict { askPermission(to: keys, serializable: false, done) } else { done(verdict) }
    }
  }
}
