import Base
import HTTP
import StateMachine
import Transport
import Wire

/// As leader, compares the hash of this member's keys with those of the other members, at one revision.
/// `Member.checkHashesAtStart` does so before a restarted member serves clients.
/// As etcd 3.4: etcdserver/corrupt.go.
final class CorruptionCheck {
  private unowned let requests: any MemberRequests
  private unowned let status: any ReplicaStatus
  private let stateMachine: StateMachine
  private let hashes: HashQueue
  private let network: PeerNetwork
  /// `--experimental-corrupt-check-time`; zero for never.
  private let interval: TimeSpan
  private let log: Log
  private var nextCheck: Instant?
  private var fetches: [PeerFetch] = []
  private var pending = 0
  /// The newest revision at the previous round. This round compares at that revision: followers have reached it by now, even if
  /// they stay a little behind because their data differs.
  private var formerRevision: Int64 = 0

  init(
    requests: any MemberRequests, status: any ReplicaStatus, stateMachine: StateMachine, hashes: HashQueue,
    network: PeerNetwork, interval: TimeSpan, log: Log
  ) {
    self.requests = requests
    self.status = status
    self.stateMachine = stateMachine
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
    if status.isLeader { begin() }
  }

  private func begin() {
    let store = stateMachine.store
    let revision = formerRevision > store.compactRevision ? formerRevision : 0
    formerRevision = store.currentRevision
    let computation: HashComputation
    do throws(RPCStatus) { computation = try HashComputation(store: store, revision: revision) } catch {
      return
    }
    pending = 1
    hashes.add(computation) { [unowned self] result in
      pending -= 1
      if case .success(let own) = result { compareWithOthers(own) }
    }
  }

  private func compareWithOthers(_ own: KVHash) {
    fetches = []
    for other in stateMachine.membership.members where other.id != status.id {
      guard let url = network.transport.url(of: other.id) else { continue }
      pending += 1
      fetches.append(
        PeerFetch(
          network.transport.dialer, url, Self.request(url, revision: own.hashRevision),
          timeout: requests.requestTimeout, isRepeatable: true
        ) { [unowned self] result in
          pending -= 1
          switch result.outcome.read(PeerHash.init) {
          case .answered(let found): compare(own, found, other.id)
          // The revision is compacted or in the future there. The next round compares another one.
          case .refused: break
          case .noAnswer(let reason), .notUnderstood(let reason):
            log(.warning, "cannot check the hash of member \(other.shownName): \(reason)")
          }
        })
    }
  }

  private func compare(_ own: KVHash, _ found: PeerHash, _ other: MemberID) {
    guard found.differs(from: own) else { return }
    log(
      .error,
      "\(status.id.hex)'s hash \(own.hash) != \(other.hex)'s hash \(found.hash) at revision \(own.hashRevision), "
        + "compacted at \(own.compactRevision): the members do not hold the same data")
    // Nobody can tell which of the two is wrong, so the alarm names no member. As etcd 3.4.23.
    requests.proposeOwn(.alarm(AlarmRequest(action: .activate, memberID: 0, alarm: .corrupt))) { _ in }
  }

  static func request(_ url: EndpointURL, revision: Int64) -> Request {
    Request(
      "GET", "/members/hashkv", authority: url.authority, scheme: url.scheme.rawValue,
      body: .bytes("{\"revision\":\(revision)}".bytes))
  }
}

/// A hash from another member's reply.
struct PeerHash {
  var hash: UInt32
  var compactRevision: Int64

  /// Nil if the reply has no hash.
  init?(_ body: Bytes) {
    guard let json = try? JSONValue(parsing: body),
      let hash = json["hash"]?.uint64.flatMap({ UInt32(exactly: $0) })
    else { return nil }
    self.hash = hash
    compactRevision = json["compact_revision"]?.int64 ?? 0
  }

  /// Only hashes with the same compact revision can be compared.
  func differs(from own: KVHash) -> Bool { compactRevision == own.compactRevision && hash != own.hash }
}
