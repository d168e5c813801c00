import EtcdBase
import EtcdEvent
import EtcdMirror
import EtcdWire

/// Notices when the cluster enables authentication.
///
/// Anonymous clients share kept replies, watches and owned keys, which no member judges again. While authentication is off everybody
/// may read those. Once it is on no anonymous client may, so everything shared ends. Owned keys are no longer read from, and become
/// free when their lease runs out. Until then writes through this proxy need not wait for that.
final class AuthenticationMonitor {
  private unowned let proxy: GRPCProxy
  private var timer: Timer?
  private var isChecking = false
  /// The last check found that members refuse anonymous clients.
  private(set) var refusesAnonymous = false

  init(_ proxy: GRPCProxy) { self.proxy = proxy }

  func start() {
    timer = Timer(proxy.loop, every: Limits.GRPCProxy.accessCheckInterval) { [unowned self] in check() }
  }

  /// The cluster has another history, with its own users.
  func forget() { refusesAnonymous = false }

  /// Reads from a member as an anonymous client, if anything is shared.
  func check() {
    guard !isChecking, proxy.sharesAnything else { return }
    isChecking = true
    // Linearizable: a member cut off from the others would go on as if nothing had changed.
    proxy.askRight(to: KeyRange("a".bytes, []), serializable: false) { [weak self] verdict in
      guard let self else { return }
      isChecking = false
      if verdict == .allowed { return refusesAnonymous = false }
      guard case .refused(let refusal) = verdict, refusal.isLackOfRights else { return }
      if !refusesAnonymous {
        proxy.log(.info, "members refuse anonymous clients now: the replies and watches that they share end")
      }
      refusesAnonymous = true
      proxy.endShared(refusal)
    }
  }
}
