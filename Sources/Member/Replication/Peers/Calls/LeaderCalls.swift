import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdStateMachine
import EtcdTransport

/// Sends requests to the leader over a few connections. Further requests wait for one of them.
package final class LeaderCalls: LeaderClient {
  private typealias Completion = (CallOutcome<Bytes>) -> Void

  private let transport: PeerTransport
  private unowned let status: any ReplicaStatus
  private let loop: EventLoop
  private let log: Log
  /// Bounded by `Limits.Peer.forwardedRequests`.
  private var waiting: [(request: LeaderPost, done: Completion)] = []
  private var underWay: [UInt64: (fetch: PeerFetch, done: Completion)] = [:]
  private var lastNumber: UInt64 = 0
  /// One for each call of a client at most.
  private var paused: [() -> Void] = []
  private var failurePace: NoticePace = NoticePace()

  init(_ member: MemberContext, _ transport: PeerTransport) {
    self.transport = transport
    status = member.status
    loop = member.loop
    log = member.log
  }

  package func call(_ request: LeaderPost, _ done: @escaping (CallOutcome<Bytes>) -> Void) {
    guard waiting.count < Limits.Peer.forwardedRequests else { return done(.noAnswer("too many requests")) }
    waiting.append((request, done))
    sendNext()
  }

  package func whenWorthRepeating(_ work: @escaping () -> Void) { paused.append(work) }

  package func tick() {
    for work in exchange(&paused, with: []) { work() }
  }

  /// Ends all attempts. Call it when the leader has changed, since the former one may never reply, and when the member stops.
  func abandon() {
    let ended: [Completion] = underWay.values.map(\.done) + waiting.map(\.done)
    for call in underWay.values { call.fetch.cancel() }
    (underWay, waiting) = ([:], [])
    for done in ended { done(.noAnswer("the leader changed")) }
    tick()
  }

  private func sendNext() {
    while underWay.count < Limits.Peer.leaderConnections, !waiting.isEmpty {
      let (request, done): (LeaderPost, Completion) = waiting.removeFirst()
      // Without a stream, the address may belong to another cluster, whose Go members would report every lease as expired.
      if let peer = transport.peers[MemberID(status.leaderID)], peer.hasStream {
        send(request, to: peer.url, done)
      } else {
        done(.noAnswer("no leader"))
      }
    }
  }

  private func send(_ request: LeaderPost, to url: EndpointURL, _ done: @escaping Completion) {
    var headers: HeaderList = transport.identity.headers
    if !request.body.isEmpty { headers.add("content-type", "application/protobuf") }
    if let token = request.token { headers.add("authorization", token) }
    let post: Request = Request(
      "POST", request.path, at: url, headers: headers,
      body: request.body.isEmpty ? .none : .bytes(request.body))
    lastNumber += 1
    let fetch: PeerFetch = PeerFetch(
      transport.dialer, url, post, limit: Limits.Peer.leaderReplyBytes, reusesConnection: true
    ) { [unowned self, lastNumber] result in
      note(result, of: request.path)
      // In the next turn the connection is free for the next request.
      loop.post { [weak self] in
        self?.underWay.removeValue(forKey: lastNumber)?.done(result.outcome)
        self?.sendNext()
      }
    }
    underWay[lastNumber] = (fetch, done)
  }

  private func note(_ result: Result<PeerFetch.Reply, PeerFetchFailure>, of path: String) {
    guard case .failure(let failure) = result else { return failurePace = NoticePace() }
    if failurePace.isDue(true, now: loop.now) { log(.warning, "the leader did not answer \(path): \(failure)") }
  }
}
