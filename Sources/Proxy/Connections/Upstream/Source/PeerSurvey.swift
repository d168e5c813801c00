import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTransport

/// Asks several peers at once for their member list and their history.
final class PeerSurvey {
  struct Reply {
    var list: MemberList
    var identity: ClusterIdentity
  }

  /// In the order of the peers.
  typealias Results = [(peer: EndpointURL, result: Result<Reply, ProxyFailure>)]

  private let dialer: PeerCall.Dialer
  private let tls: UpstreamTLS
  private let peers: [EndpointURL]
  private let dialed: (EndpointURL) -> EndpointURL
  private let isUsable: (ClusterIdentity) -> Bool
  private var fetches: [EndpointURL: PeerFetch] = [:]
  private var results: [EndpointURL: Result<Reply, ProxyFailure>] = [:]
  /// The peers that have refused a certificate, or whose certificate was refused.
  private(set) var rejectedCount: Int = 0
  private var timer: Timer?
  private var done: ((Results) -> Void)?

  /// Calls `done` once, after `init` has returned: when all peers have answered or failed, or shortly after the first usable answer.
  init(
    _ peers: [EndpointURL], _ dialer: PeerCall.Dialer, _ tls: UpstreamTLS, loop: EventLoop,
    dialed: @escaping (EndpointURL) -> EndpointURL,
    isUsable: @escaping (ClusterIdentity) -> Bool, _ done: @escaping (Results) -> Void
  ) {
    self.dialed = dialed
    (self.peers, self.dialer, self.tls, self.isUsable, self.done) = (peers, dialer, tls, isUsable, done)
    timer = Timer(loop) { [weak self] in self?.finish() }
    for peer in Set(peers) { askForMembers(peer) }
    if peers.isEmpty { timer?.once(after: .zero) }
  }

  /// As etcd 3.4: etcdserver/cluster_util.go, GetClusterFromRemotePeers.
  private func askForMembers(_ peer: EndpointURL) {
    get("/members", from: peer) { [unowned self] reply throws(ProxyFailure) in
      guard reply.status == 200 else {
        let hint: String =
          "; this looks like a client port. Name the peer port (usually 2380), or use `etcd proxy --endpoints`"
        throw ProxyFailure(
          "GET /members was answered with status \(reply.status)" + (reply.status == 404 ? hint : ""))
      }
      askForHistory(
        peer,
        try MemberList(body: reply.body, clusterHeader: reply.headers["x-etcd-cluster-id"], dialed: dialed))
    }
  }

  private func askForHistory(_ peer: EndpointURL, _ list: MemberList) {
    get(History.path, from: peer) { [unowned self] reply throws(ProxyFailure) in
      let json: JSONValue? = reply.status == 200 ? try? JSONValue(parsing: reply.body) : nil
      let reported: ClusterIdentity = json.map(ClusterIdentity.init) ?? ClusterIdentity()
      let identity: ClusterIdentity = ClusterIdentity(cluster: list.clusterID, history: reported.history)
      guard !reported.conflicts(with: identity) else {
        throw ProxyFailure("another cluster answered meanwhile")
      }
      record(.success(Reply(list: list, identity: identity)), of: peer)
    }
  }

  private func get(
    _ path: String, from peer: EndpointURL, _ read: @escaping (PeerFetch.Reply) throws(ProxyFailure) -> Void
  ) {
    let request: Request = Request("GET", path, authority: peer.authority, scheme: peer.scheme.rawValue)
    fetches[peer] = PeerFetch(
      dialer, peer, request, timeout: Limits.HTTPProxy.memberListTimeout, reusesConnection: true
    ) { [weak self] result in
      guard let self else { return }
      switch result {
      case .success(let reply):
        do throws(ProxyFailure) { try read(reply) } catch { record(.failure(error), of: peer) }
      case .failure(let failure):
        if case .tls? = failure.rejection { rejectedCount += 1 }
        record(.failure(ProxyFailure(failure.rejection.map(tls.reason(forPeer:)) ?? failure.text)), of: peer)
      }
    }
  }

  private func record(_ result: Result<Reply, ProxyFailure>, of peer: EndpointURL) {
    results[peer] = result
    if results.count == Set(peers).count { return finish() }
    if case .success(let answer) = result, isUsable(answer.identity), timer?.isRunning == false {
      timer?.once(after: Limits.ProxyHistory.surveyTime)
    }
  }

  func cancel() {
    done = nil
    finish()
  }

  private func finish() {
    timer?.cancel()
    for (peer, fetch) in fetches where results[peer] == nil { fetch.cancel() }
    done.take()?(peers.map { ($0, results[$0] ?? .failure(ProxyFailure("it did not answer in time"))) })
  }
}
