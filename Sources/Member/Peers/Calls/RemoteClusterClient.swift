import Base
import Diagnosis
import Event
import HTTP
import StateMachine
import Storage
import TLS
import Transport
import Wire

/// Queries the members of a cluster before this member has started. Each request runs a loop of its own, since no other runs
/// yet.
/// As etcd 3.4: etcdserver/cluster_util.go.
package struct RemoteClusterClient {
  package struct Found {
    package var members: [MemberRecord]
    package var clusterID: ClusterID
  }

  private let tls: TLSContext?
  private let log: Log

  package init(tls: TLSContext?, log: Log) {
    self.tls = tls
    self.log = log
  }

  /// For requests that are repeated: it logs no failures.
  package var quiet: RemoteClusterClient { RemoteClusterClient(tls: tls, log: .silent) }

  /// The list of members from the first peer that replies; nil if none does.
  package func members(from urls: [EndpointURL], timeout: TimeSpan) -> Found? {
    for url in urls {
      switch fetch(PeerPage("/members", timeout: timeout), at: url) {
      case .failure(let failure):
        log(.warning, "could not get cluster response from \(url.text): \(failure)")
      case .success(let reply):
        guard reply.status == 200, let members = MemberRecord.readList(reply.body), !members.isEmpty,
          let cluster = UInt64(reply.headers["x-etcd-cluster-id"] ?? "", radix: 16)
        else {
          log(.warning, "could not read the cluster response from \(url.text)")
          continue
        }
        return Found(members: members, clusterID: ClusterID(cluster))
      }
    }
    return nil
  }

  /// The cluster version that each member reports. Members that know none yet, or do not reply, are left out.
  package func clusterVersions(of members: [MemberRecord], timeout: TimeSpan) -> [SemanticVersion] {
    members.compactMap { member in
      for url in member.peerEndpoints {
        if case .success(let reply) = fetch(PeerPage("/version", timeout: timeout), at: url),
          reply.status == 200,
          let json = try? JSONValue(parsing: reply.body)
        {
          return json["etcdcluster"]?.string.flatMap { SemanticVersion($0) }
        }
      }
      return nil
    }
  }

  /// The hash of a member's keys at a revision.
  package func hash(from url: EndpointURL, revision: Int64, timeout: TimeSpan, dialTimeout: TimeSpan? = nil)
    -> CallOutcome<PeerHash>
  {
    fetch(PeerHash.page(revision: revision, timeout: timeout), at: url, dialTimeout: dialTimeout).outcome.read(
      PeerHash.init)
  }

  /// A member's term. Members of Go's tell none.
  package func term(of member: MemberRecord, timeout: TimeSpan) -> UInt64? {
    for url in member.peerEndpoints {
      let page: PeerPage = PeerPage("/diagnosis", timeout: timeout, limit: Limits.Diagnosis.factsBytes)
      let outcome: CallOutcome<MemberFacts> = fetch(page, at: url).outcome.read {
        (try? JSONValue(parsing: $0)).flatMap { MemberFacts(json: $0) }
      }
      if case .answered(let facts) = outcome, facts.id == member.id { return facts.term }
    }
    return nil
  }

  /// A member's raft snapshot. Its store is written to `file`.
  package func state(
    _ request: StateRequest, of cluster: ClusterID, from url: EndpointURL, into file: any DiskFile,
    dialTimeout: TimeSpan
  ) -> CallOutcome<RaftSnapshot> {
    let download: StateDownload = StateDownload(into: file)
    let post: Request = Request(
      "POST", StateRequest.path, at: url, headers: ["x-etcd-cluster-id": cluster.hex],
      body: .bytes(request.json))
    return wait(dialTimeout, for: { download.outcome }) {
      PeerCall($0, url, post, timeout: nil, readTimeout: Limits.Repair.sourceSilence, owner: download)
    }
  }

  private func fetch(_ page: PeerPage, at url: EndpointURL, dialTimeout: TimeSpan? = nil) -> PeerTransport.Reply
  {
    var reply: PeerTransport.Reply?
    return wait(dialTimeout ?? page.timeout, for: { reply }) { dialer in
      PeerFetch(dialer, url, page.request(at: url), timeout: page.timeout, limit: page.limit) { reply = $0 }
    }
  }

  /// Runs a loop for the call that `begin` makes, until it has a result.
  private func wait<Result>(
    _ dialTimeout: TimeSpan, for result: () -> Result?, _ begin: (PeerCall.Dialer) -> AnyObject
  ) -> Result {
    let loop: EventLoop = EventLoop()
    let dialer: PeerCall.Dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls, dialTimeout: dialTimeout)
    return withExtendedLifetime((begin(dialer), dialer.resolver)) {
      while true {
        if let found: Result = result() { return found }
        loop.turn(waits: true)
      }
    }
  }
}
