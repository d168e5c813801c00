import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdMirror
import EtcdSettings
import EtcdStateMachine
import EtcdUpstream
import EtcdWire

/// What the mirror and shared watches must know of each member: whether it leads, and whether it replies to progress requests in order.
///
/// Before 3.4.25 and 3.5.8, Go members send the reply before events that they still owe. A mirror of some prefixes would then take
/// its state for newer than it is.
package final class MemberStates {
  /// Called after each answer of a member, with what holds for all of them.
  var onStatus: (Mirror.ProgressReplies) -> Void = { _ in }
  /// An upstream that ignores watch IDs implements the protocol of etcd 3.3, which has no progress requests either.
  var honorsWatchIDs: Bool = true { didSet { if honorsWatchIDs != oldValue { reportStatus() } } }
  let members: UpstreamMembers
  private let settings: ClientSettings
  private let lane: Lane
  /// Each calls one member. `ordersProgress` is nil until it has replied.
  private var states: [EndpointTable.ID: (client: Client, ordersProgress: Bool?)] = [:]
  /// Nil until it is known.
  private var leader: EndpointTable.ID?
  /// The newest term that a member replied with.
  private var term: UInt64 = 0
  private var timer: Timer?
  private var retryTimer: Timer?

  package init(_ members: UpstreamMembers, _ settings: ClientSettings, lane: Lane) {
    self.lane = lane
    self.members = members
    self.settings = settings
  }

  /// If it runs already, it asks again while a version is unknown.
  package func start() {
    guard timer == nil else { return states.values.contains { $0.ordersProgress == nil } ? check() : () }
    timer = Timer(members.loop, every: Limits.Mirror.versionInterval) { [unowned self] in check() }
    check()
  }

  package var isStarted: Bool { timer != nil }

  func close() {
    timer = nil
    leader = nil
    states = [:]
    retryTimer = nil
  }

  var history: UpstreamHistory { members.history }
  var certificate: ProxyCertificate { members.tls.certificate }

  /// Terms begin again in another history.
  func forgetLeader() { (leader, term) = (nil, 0) }

  /// Sends a read to the leader. If it is not known, is farther than another member or does not reply soon, `done` gets nil.
  func readAtLeader(
    _ range: RangeRequest, _ done: @escaping (Result<RangeResponse, RPCFailure>?, Contact?) -> Void
  ) {
    guard let leader, let client = states[leader]?.client, !members.table.isDistant(leader) else {
      return done(nil, nil)
    }
    let deadline = members.now + Limits.Mirror.leaderReplyTime
    client.call(EtcdRPC.rangeOnce, range, deadline: deadline) { [weak self, members] result in
      switch result {
      case .success(let reply): self?.noteTerm(reply.header?.raftTerm ?? 0)
      case .failure(let failure) where [.unavailable, .deadlineExceeded].contains(failure.status.code):
        self?.leader = nil
        for pool in members.pools { members.probeSoon(pool.endpoint) }
        client.contact = Contact()
        return done(nil, nil)
      case .failure: break
      }
      done(result, client.contact)
    }
  }

  /// A later term than the known one: there may be another leader.
  private func noteTerm(_ new: UInt64) {
    guard new > term else { return }
    term = new
    check()
  }

  /// False while it is not known.
  package func ordersProgress(_ member: EndpointTable.ID) -> Bool { states[member]?.ordersProgress == true }

  /// Asks the members that are connected. Does nothing before `start`.
  package func check() {
    guard timer != nil else { return }
    states = states.filter { id, _ in members.pools.contains { $0.id == id } }
    for id in members.pools.map(\.id) where members.isConnected(id) {
      let client: Client =
        states[id]?.client
        ?? Client(OwnCalls(members, settings, lane: lane, onlyMember: id), contact: Contact())
      states[id] = (client, states[id]?.ordersProgress)
      client.call(EtcdRPC.status, StatusRequest(), deadline: members.now + Limits.Mirror.confirmationTimeout) {
        [weak self] result in
        switch result {
        case .success(let reply): self?.received(reply, from: id)
        case .failure(let failure): self?.failed(failure.status, at: id)
        }
      }
    }
  }

  private func failed(_ status: RPCStatus, at id: EndpointTable.ID) {
    guard let state = states[id], state.ordersProgress == nil else { return }
    // A learner or a witness refuses every login, whatever its version.
    guard EndpointRole(refusal: status.message) == nil else { return }
    guard status.isOutage else { return reportStatus() }
    retryTimer = Timer(members.loop, after: Limits.Mirror.versionRetryInterval) { [unowned self] in check() }
  }

  /// A member that refuses to tell its version counts as old, unless another one has told it.
  private func reportStatus() {
    let known: [Bool] = states.values.compactMap(\.ordersProgress)
    onStatus(honorsWatchIDs && !known.isEmpty && !known.contains(false) ? .reliable : .useless)
  }

  private func received(_ reply: StatusResponse, from id: EndpointTable.ID) {
    guard states[id] != nil else { return }
    if reply.raftTerm >= term, reply.leader != 0, reply.leader == reply.header?.memberID {
      leader = id
      term = reply.raftTerm
    }
    states[id]?.ordersProgress = SemanticVersion(reply.version)?.ordersProgress ?? false
    reportStatus()
  }
}
