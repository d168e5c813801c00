import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdSharing
import EtcdWire

/// The lease of the proxy's leasing keys, and how long it certainly lasts.
///
/// Others may write the proxy's keys as soon as the lease ends at the members. So its time counts from the sending of a renewal, less a
/// margin. Go's client counts from the reply, and checks every half second.
final class LeasingSession {
  private let link: ClusterLink
  private let authentication: AuthenticationMonitor
  private let onChange: (Int64?) -> Void
  private(set) var id: Int64 = 0
  private var ttl: Int64 = 0
  private var validUntil = Instant(nanoseconds: 0)
  private var timer: Timer?
  private var isOver = false
  private var isGranting = false
  /// The watch of the leasing keys is open. Without it the proxy must own nothing: others would ask for its keys in vain.
  private var isWatching = false
  /// The lease of an ended session, until it is known to be revoked.
  private var abandoned: Int64?

  /// Calls `onChange` with the lease when a session begins, and with nil when it ends.
  init(_ link: ClusterLink, _ authentication: AuthenticationMonitor, _ onChange: @escaping (Int64?) -> Void) {
    (self.link, self.authentication) = (link, authentication)
    self.onChange = onChange
  }

  /// Owned keys may be read now. Ends the session if its time is over.
  var isValid: Bool {
    guard id != 0 else { return false }
    if EventLoop.bootClock < validUntil { return true }
    end("the session's lease was not renewed in time", isGone: false)
    return false
  }

  /// The watch of the leasing keys is open, so the proxy learns when others want its keys.
  func start() {
    isWatching = true
    begin()
  }

  /// The watch of the leasing keys was lost. `start` follows when it is open again.
  func stop(_ reason: String) {
    isWatching = false
    end(reason, isGone: false)
  }

  private func begin() {
    guard id == 0, isWatching, !isGranting, !isOver else { return }
    if authentication.refusesAnonymous { return later(Limits.Leasing.retryInterval) { $0.begin() } }
    isGranting = true
    let sentAt = EventLoop.bootClock
    link.client.callOnce(
      "/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest(ttl: Limits.Leasing.sessionSeconds),
      timeout: Limits.Leasing.callTimeout
    ) { [weak self] result in
      guard let self else { return }
      isGranting = false
      guard case .success(let bytes) = result, let reply = try? LeaseGrantResponse(decoding: bytes),
        reply.id != 0
      else { return later(Limits.Leasing.retryInterval) { $0.begin() } }
      guard isWatching, !isOver else { return revoke(reply.id) {} }
      id = reply.id
      ttl = reply.ttl
      extend(from: sentAt)
      link.log(.info, "leasing session began", LogField("lease", String(id, radix: 16)))
      onChange(id)
      renewLater()
    }
  }

  private func extend(from sentAt: Instant) {
    validUntil = sentAt + TimeSpan.seconds(ttl) - Limits.Leasing.sessionMargin
  }

  private func renewLater() {
    later(TimeSpan(nanoseconds: TimeSpan.seconds(ttl).nanoseconds / 3)) { $0.renew() }
  }

  private func renew() {
    let id = id
    guard isValid else { return }
    // Clients may not read owned keys now, so the lease is left to end.
    if authentication.refusesAnonymous { return later(Limits.Leasing.retryInterval) { $0.renew() } }
    let sentAt = EventLoop.bootClock
    // A stream with a single request. The member must know a leader.
    link.client.callOnce(
      "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveRequest(id: id),
      metadata: ["hasleader": "true"], timeout: Limits.Leasing.renewTimeout
    ) { [weak self] result in
      guard let self, self.id == id else { return }
      guard case .success(let bytes) = result, let reply = try? LeaseKeepAliveResponse(decoding: bytes) else {
        if isValid { later(Limits.Leasing.retryInterval) { $0.renew() } }
        return
      }
      guard reply.ttl > 0 else { return end("the session's lease is gone", isGone: true) }
      ttl = reply.ttl
      extend(from: sentAt)
      renewLater()
    }
  }

  /// A member replied that the lease does not exist.
  func leaseIsGone(_ lease: Int64) { if lease == id { end("the session's lease is gone", isGone: true) } }

  /// - Parameter isGone: the lease has ended at the members.
  func end(_ reason: String, isGone: Bool) {
    guard id != 0 else { return }
    let lease: Int64 = exchange(&id, with: 0)
    timer = nil
    link.log(.warning, "leasing session ended", LogField("reason", reason))
    onChange(nil)
    // Revoked, so that others need not wait for its end.
    if !isGone {
      abandoned = lease
      revoke(lease) {}
    }
    later(Limits.Leasing.retryInterval) { $0.begin() }
  }

  /// Revokes the lease of an ended session with the token of a writer that may be waiting for it. Once authentication is enabled, the
  /// proxy cannot do that by itself.
  func revokeAbandoned(as caller: HeaderList) {
    if let abandoned { revoke(abandoned, as: caller) {} }
  }

  private func revoke(_ lease: Int64, as caller: HeaderList = HeaderList(), _ done: @escaping () -> Void) {
    link.client.callOnce(
      "/etcdserverpb.Lease/LeaseRevoke", LeaseRevokeRequest(id: lease), metadata: caller,
      timeout: Limits.Leasing.revokeTimeout
    ) { [weak self] result in
      let isGone: Bool =
        if case .failure(let status) = result { status.message == RPCStatus.leaseNotFound.message } else {
          true
        }
      if isGone, self?.abandoned == lease { self?.abandoned = nil }
      done()
    }
  }

  /// Ends the session for good, which gives every key back. Calls `done` once.
  func leave(_ done: @escaping () -> Void) {
    isOver = true
    timer = nil
    let lease: Int64 = exchange(&id, with: 0)
    guard lease != 0 else { return link.loop.post(done) }
    onChange(nil)
    revoke(lease, done)
  }

  private func later(_ span: TimeSpan, _ work: @escaping (LeasingSession) -> Void) {
    timer = Timer(link.loop, after: span) { [weak self] in self.map(work) }
  }
}
