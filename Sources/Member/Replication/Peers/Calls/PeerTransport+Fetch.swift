import EtcdBase
import EtcdHTTP
import EtcdReplica
import EtcdStateMachine
import EtcdTransport

/// A page of the peer port, and the bounds of a request for it.
package struct PeerPage {
  let path: String
  let headers: HeaderList
  let body: Request.Body
  let timeout: TimeSpan
  let limit: Int
  /// False: over a new connection, which shows whether the certificates are still accepted.
  package var reusesConnection: Bool = true
  /// The member must prove the join secret, even while the peer port is open.
  var needsProof: Bool = false

  package init(
    _ path: String, headers: HeaderList = HeaderList(), body: Request.Body = .none, timeout: TimeSpan,
    limit: Int = Limits.Peer.pageBytes
  ) {
    self.path = path
    self.headers = headers
    self.body = body
    self.timeout = timeout
    self.limit = limit
  }

  func request(at url: EndpointURL) -> Request { Request("GET", path, at: url, headers: headers, body: body) }
}

extension PeerTransport {
  package typealias Reply = Result<PeerFetch.Reply, PeerFetchFailure>

  /// Asks a member for a page. Fails at once if `url(of:)` has no address.
  package func fetch(_ page: PeerPage, from id: MemberID, _ done: @escaping (Reply) -> Void) {
    guard let url = url(of: id) else {
      return done(.failure(PeerFetchFailure(text: peers[id]?.obstacle ?? "its peer URL cannot be read")))
    }
    lastFetch += 1
    fetches[lastFetch] = PeerFetch(
      page.needsProof ? provingDialer : dialer, url, page.request(at: url), timeout: page.timeout,
      limit: page.limit,
      reusesConnection: page.reusesConnection
    ) { [unowned self, lastFetch] reply in
      withExtendedLifetime(fetches.removeValue(forKey: lastFetch)) { done(reply) }
    }
  }

  /// Asks all other members side by side. `each` gets every reply as it comes, and `done` is called after the last.
  package func fetchFromOthers(
    _ page: PeerPage, each: @escaping (MemberRecord, Reply) -> Void, done: @escaping () -> Void
  ) {
    let others: [MemberRecord] = input.replica.stateMachine.membership.members.filter { $0.id != identity.id }
    fetch(from: others, { _ in page }, each: each, done: done)
  }

  /// The same for chosen members, each with a request of its own.
  package func fetch(
    from others: [MemberRecord], _ page: (MemberID) -> PeerPage, each: @escaping (MemberRecord, Reply) -> Void,
    done: @escaping () -> Void
  ) {
    var pending: Int = others.count
    if pending == 0 { done() }
    for other in others {
      fetch(page(other.id), from: other.id) { reply in
        each(other, reply)
        pending -= 1
        if pending == 0 { done() }
      }
    }
  }

  private var provingDialer: PeerCall.Dialer {
    PeerCall.Dialer(
      loop: dialer.loop, resolver: dialer.resolver, tls: dialer.tls, gate: dialer.gate?.copy(isClosed: true),
      dialTimeout: dialer.dialTimeout, source: dialer.source)
  }

  /// The address that a member's links use. Nil behind an obstacle: the replies of another cluster's member must not count.
  package func url(of id: MemberID) -> EndpointURL? { peers[id].flatMap { $0.obstacle == nil ? $0.url : nil } }
}
