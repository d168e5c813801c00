import EtcdBase
import EtcdEvent

/// Probes the addresses that clients are connected to, for endpoints that have several. Clients need not be at the address that the
/// endpoint's own probe uses, so that probe only shows whether they have somewhere to go.
final class AddressMonitor {
  private struct Entry {
    let probe: RoleProbe
    var lastUse: Instant
    var failingSince: Instant?
  }

  /// Returns whether a client is connected to the address.
  var isInUse: (SocketAddress) -> Bool = { _ in false }
  /// Closes the connections to an address that cannot serve, while another address of its endpoint can.
  var onAbandon: (SocketAddress) -> Void = { _ in }
  private var entries: [SocketAddress: Entry] = [:]
  /// A probe outlasts the last client, so that short connections do not each start a new one.
  private static let lingerTime: TimeSpan = .seconds(60)

  /// Call it when a client has connected. `alternative` returns an address of the endpoint that can serve, if one is known.
  func monitor(
    _ address: SocketAddress, of endpoint: EndpointChoice.Endpoint, _ dialer: RoleProbe.Dialer,
    alternative: @escaping () -> SocketAddress?
  ) {
    entries[address]?.lastUse = dialer.loop.now
    guard entries[address] == nil else { return }
    let probe = RoleProbe(endpoint, at: address, dialer) { [weak self] finding in
      // The review may release the probe, whose connection is still handling an event.
      dialer.loop.post { self?.review(finding, at: address, alternative: alternative(), now: dialer.loop.now) }
    }
    entries[address] = Entry(probe: probe, lastUse: dialer.loop.now)
  }

  func stop() { entries = [:] }

  private func review(
    _ finding: RoleProbe.Finding, at address: SocketAddress, alternative: SocketAddress?, now: Instant
  ) {
    guard var entry = entries.removeValue(forKey: address) else { return }
    if now - entry.lastUse >= Self.lingerTime {
      guard isInUse(address) else { return }
      entry.lastUse = now
    }
    // An address of the other family may belong to the same member.
    let canMove = alternative != address && alternative?.family == address.family
    // Members do not all learn of a new leader at the same instant, so an unfit one counts only while another is fit.
    let isFailing =
      switch finding {
      case .role: canMove && !finding.canServe
      case .silent: true
      // A member that refuses the probe may still be serving its open connections.
      case .unreachable, .unknown: false
      }
    entry.failingSince = isFailing ? entry.failingSince ?? now : nil
    if canMove, let since = entry.failingSince, now - since >= Limits.Fitness.abandonTime {
      FailedAddresses.shared.add(address, at: now)
      return onAbandon(address)
    }
    entries[address] = entry
  }
}
