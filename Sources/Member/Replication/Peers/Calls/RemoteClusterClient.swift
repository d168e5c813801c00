import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdRecovery
import EtcdStateMachine
import EtcdTLS
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// Queries the members of a cluster before this member has started. Each request runs a loop of its own, since no other runs
/// yet.
/// As etcd 3.4: etcdserver/cluster_util.go.
package struct RemoteClusterClient {
  package struct Found {
    package var members: [MemberRecord]
    package var clusterID: ClusterID
  }

  package struct Copy: Sendable {
    package let member: MemberID
    package var statement: CopyStatement?
    package var hash: PeerHash?
  }

  private let tls: TLSContext?
  private let gate: PeerGate?
  private let log: Log

  package init(tls: TLSContext?, gate: PeerGate? = nil, log: Log) {
    self.tls = tls
    self.gate = gate
    self.log = log
  }

  /// For requests that are repeated: it logs no failures.
  package var quiet: RemoteClusterClient { RemoteClusterClient(tls: tls, gate: gate, log: .silent) }

  /// It also reaches members without the join secret. Anybody could forge their replies, so use them only to refuse a start.
  package var withoutProof: RemoteClusterClient {
    RemoteClusterClient(tls: tls, gate: gate?.copy(isClosed: false), log: log)
  }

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

  /// What a member shows at its peer port; nil unless it replies over TLS, as a member of that cluster.
  func certificates(of member: MemberRecord, in cluster: ClusterID, timeout: TimeSpan) -> ShownCertificates? {
    for url in member.peerEndpoints where url.scheme.isSecure {
      guard case .success(let reply) = fetch(PeerPage("/members", timeout: timeout), at: url) else { continue }
      if reply.headers["x-etcd-cluster-id"] == cluster.hex { return reply.certificates }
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

  /// What each member states about its copy, and the hash of its keys at a revision. The members are asked at the same time, so that
  /// silent ones cost one timeout together.
  package func hashes(of members: [MemberRecord], revision: Int64, timeout: TimeSpan) -> [Copy] {
    let client = TransferBox(self)
    let copies = Mailbox<Copy>()
    let threads = members.map { member in
      Thread(name: "etcd-hash-check") {
        copies.post(client.value.copy(of: member, revision: revision, timeout: timeout))
      }
    }
    for thread in threads { thread.join() }
    return copies.takeAll()
  }

  private func copy(of member: MemberRecord, revision: Int64, timeout: TimeSpan) -> Copy {
    var copy = Copy(member: member.id)
    var isSilent = false
    switch statement(of: member, timeout: timeout) {
    case .answered(let statement): copy.statement = statement
    case .noAnswer: isSilent = true
    case .refused, .notUnderstood: break
    }
    for url in member.peerEndpoints where copy.hash == nil {
      let page = PeerHash.page(revision: revision, timeout: timeout)
      if !isSilent, case .answered(let hash) = fetch(page, at: url).outcome.read(PeerHash.init) {
        copy.hash = hash
      } else {
        log(.warning, "cannot check the hash of peer(\(url.text)) at revision \(revision)")
      }
    }
    return copy
  }

  /// What a member states about its copy, at the first of its addresses that replies.
  package func statement(of member: MemberRecord, timeout: TimeSpan) -> CallOutcome<CopyStatement> {
    var outcome: CallOutcome<CopyStatement> = .noAnswer("its peer URL cannot be read")
    for url in member.peerEndpoints {
      let page = PeerPage(History.path, timeout: timeout, limit: Limits.History.statementBytes)
      outcome = fetch(page, at: url).outcome.read(CopyStatement.init(json:))
      guard case .noAnswer = outcome else { break }
    }
    return outcome
  }

  /// Fetches a member's store to `destination`, and returns its raft snapshot.
  package func state(
    _ request: StateRequest, for own: CopyStatement, from url: EndpointURL, to destination: Destination,
    dialTimeout: TimeSpan
  ) throws(TransferFailure) -> RaftSnapshot {
    let post = Request(
      "POST", StateRequest.path, at: url,
      headers: ["x-etcd-cluster-id": own.cluster.hex, CopyStatement.header: own.text],
      body: .bytes(request.json))
    return try withDialer(timeout: dialTimeout) { (dialer) throws(TransferFailure) in
      try StorePull(post, at: url, dialer, destination).run()
    }
  }

  private func fetch(_ page: PeerPage, at url: EndpointURL) -> PeerTransport.Reply {
    withDialer(timeout: page.timeout) { dialer in
      var reply: PeerTransport.Reply?
      let fetch = PeerFetch(dialer, url, page.request(at: url), timeout: page.timeout, limit: page.limit) {
        reply = $0
      }
      defer { withExtendedLifetime(fetch) {} }
      while true {
        if let reply { return reply }
        dialer.loop.turn(waits: true)
      }
    }
  }

  /// `work` must run the dialer's loop.
  private func withDialer<Value, Failure>(timeout: TimeSpan, _ work: (PeerCall.Dialer) throws(Failure) -> Value)
    throws(Failure) -> Value
  {
    let loop = EventLoop()
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls, gate: gate, dialTimeout: timeout)
    defer {
      dialer.idle.close()
      loop.close()
    }
    return try work(dialer)
  }
}
