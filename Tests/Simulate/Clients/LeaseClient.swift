import EtcdBase
import EtcdWire

/// Grants a lease, renews it for a while, and then revokes or abandons it. Some clients grant the same ID again and again, and some renew
/// the leases of others.
final class LeaseClient {
  static let longestTTL: Int64 = 12

  private let caller: Caller
  /// 0 if the cluster chooses.
  private var ownID: Int64
  /// When its lease was last granted or renewed.
  private var renewedAt: Instant = now

  init(_ name: String, number: Int) {
    caller = Caller(name, user: "root") { !$0.traits.isReadOnly && !$0.traits.isIsolated }
    caller.isGoClient = !chance.oneIn(4)
    ownID = chance.oneIn(2) ? Int64(number + 1) : 0
  }

  func run() {
    while world.hasTraffic {
      if chance.oneIn(5), let other = chance.pick(world.recentLeases) {
        keepAlive(other, ttl: truth.minimumTTL)
      }
      // The manual forbids granting an ID again while a revocation of it may be in progress.
      if truth.leases.isBeingRevoked(ownID) { ownID += 100 }
      let ttl = chance.among(1, 2, 3, 5, Self.longestTTL)
      switch caller.grant(ttl: ttl, id: ownID) {
      case .success(let id): use(id, ttl: max(ttl, truth.minimumTTL))
      case .failure(let failure):
        caller.recover(from: failure)
        caller.wait(atMost: chance.span(upTo: .milliseconds(500)))
      }
    }
    caller.disconnect()
  }

  private func use(_ id: Int64, ttl: Int64) {
    renewedAt = now
    world.recentLeases = world.recentLeases.suffix(3) + [id]
    if chance.oneIn(2), let failure = caller.inspect(id) { caller.recover(from: failure) }
    keepAlive(id, ttl: ttl)
    guard !chance.oneIn(3) else { return }
    // A revocation near the deadline races with the expiry.
    if chance.oneIn(2) {
      caller.wait(
        atMost: renewedAt + .seconds(ttl) + chance.span(upTo: .milliseconds(150)) - .milliseconds(50) - now)
      if caller.endpoint === world.leader { return caller.replace(id, ttl: ttl) }
    }
    if let failure = caller.revoke(id, timeout: chance.among(.milliseconds(20), .seconds(5))) {
      caller.recover(from: failure)
    }
    if chance.oneIn(2) { caller.failOver() }
    if chance.oneIn(2), let failure = caller.inspect(id) { caller.recover(from: failure) }
  }

  private func keepAlive(_ id: Int64, ttl: Int64) {
    var stream: Stream?
    defer { stream?.cancel() }
    var pause = TimeSpan.zero
    for _ in 0..<chance.below(10) where world.hasTraffic {
      caller.wait(atMost: pause)
      if chance.oneIn(5), let failure = chance.oneIn(3) ? caller.listLeases() : caller.inspect(id) {
        caller.recover(from: failure)
      }
      // An unchecked renewal on the former stream may still be in progress.
      let former = caller.endpoint.traits.shares || chance.oneIn(5) ? stream.take() : nil
      defer { former?.cancel() }
      former?.send(LeaseKeepAliveRequest(id: id))
      caller.wait(atMost: chance.span(upTo: .milliseconds(chance.among(10, 50, 2_000)))) {
        former?.hasMessage ?? true
      }
      switch caller.renew(id, on: &stream, timeout: .milliseconds(500) + chance.span(upTo: .seconds(4))) {
      case .success(false): return
      case .success(true):
        renewedAt = now
        pause = chance.span(upTo: .milliseconds(ttl * chance.among(333, 333, 1_000)))
      case .failure(let failure):
        caller.recover(from: failure)
        pause = .zero
      }
    }
  }
}
