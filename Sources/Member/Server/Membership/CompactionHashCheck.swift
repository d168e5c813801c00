import Base
import StateMachine
import Transport
import Wire

/// As leader, compares the hash of the newest compaction with those of the other members. Each member has them already, so this costs
/// little. As etcd 3.5: etcdserver/corrupt.go, CompactHashCheck.
final class CompactionHashCheck {
  private unowned let requests: any MemberRequests
  private unowned let status: any ReplicaStatus
  private let membership: ClusterMembership
  private let hashes: CompactionHashes
  private let network: PeerNetwork
  /// `--experimental-compact-hash-check-time`; zero for never.
  private let interval: TimeSpan
  private let log: Log
  private var nextCheck: Instant?
  private var fetches: [PeerFetch] = []
  private var pending = 0
  /// Members that have the same hash as this one.
  private var agreeing = 0
  /// All members had the same hash at this revision.
  private var checkedRevision: Int64 = 0

  init(
    requests: any MemberRequests, status: any ReplicaStatus, membership: ClusterMembership,
    hashes: CompactionHashes, network: PeerNetwork, interval: TimeSpan, log: Log
  ) {
    self.requests = requests
    self.status = status
    self.membership = membership
    self.hashes = hashes
    self.network = network
    self.interval = interval
    self.log = log
  }

  /// Call about once a second.
  func step(now: Instant) {
    guard interval > .zero else { return }
    guard let due = nextCheck else { return nextCheck = now + interval }
    guard now >= due, pending == 0 else { return }
    nextCheck = now + interval
    if status.isLeader { compare(hashes.all.filter { $0.hashRevision > checkedRevision }) }
  }

  /// Compares the last of the hashes. If a member does not have it, the one before is next.
  private func compare(_ rest: [KVHash]) {
    guard let own = rest.last else { return }
    let others = membership.members.filter { $0.id != status.id }
    agreeing = 0
    fetches = others.compactMap { other in
      guard let url = network.transport.url(of: other.id) else { return nil }
      return PeerFetch(
        network.transport.dialer, url, CorruptionCheck.request(url, revision: own.hashRevision),
        timeout: requests.requestTimeout, isRepeatable: true
      ) { [unowned self] result in
        pending -= 1
        // Without a hash the member neither agrees nor differs, and the next round asks again.
        if case .answered(let found) = result.outcome.read(PeerHash.init) { compare(own, found, other.id) }
        if pending == 0 { finish(own, others.count, rest) }
      }
    }
    pending = fetches.count
  }

  private func compare(_ own: KVHash, _ found: PeerHash, _ other: MemberID) {
    guard found.compactRevision == own.compactRevision else { return }
    if !found.differs(from: own) { return agreeing += 1 }
    log(
      .error,
      "failed compaction hash check: \(status.id.hex)'s hash \(own.hash) != \(other.hex)'s hash \(found.hash) "
        + "at revision \(own.hashRevision), compacted at \(own.compactRevision)",
      zap: ZapLine(
        .error, "failed compaction hash check", LogField("revision", .integer(own.hashRevision)),
        LogField("leader-compact-revision", .integer(own.compactRevision)),
        LogField("leader-hash", UInt64(own.hash)),
        LogField("follower-compact-revision", .integer(found.compactRevision)),
        LogField("follower-hash", UInt64(found.hash)), LogField("follower-peer-id", other.hex)))
    // Nobody can tell which of the two is wrong, so the alarm names no member. As etcd 3.5.
    requests.proposeOwn(.alarm(AlarmRequest(action: .activate, memberID: 0, alarm: .corrupt))) { _ in }
    checkedRevision = own.hashRevision
  }

  private func finish(_ own: KVHash, _ others: Int, _ rest: [KVHash]) {
    if own.hashRevision <= checkedRevision { return }
    guard agreeing == others else { return compare(rest.dropLast()) }
    checkedRevision = own.hashRevision
    log(
      .info, "successfully checked the hash at revision \(own.hashRevision) on the whole cluster",
      zap: ZapLine(
        .info, "successfully checked hash on whole cluster",
        LogField("number-of-peers-checked", .integer(Int64(others))),
        LogField("revision", .integer(own.hashRevision))))
  }
}
