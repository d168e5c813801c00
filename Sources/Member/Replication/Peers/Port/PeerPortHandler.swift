import EtcdBase
import EtcdDiagnosis
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// Handles HTTP requests of other members on the peer port: streams, messages, snapshots and forwarded requests.
/// As etcd 3.4: etcdserver/api/rafthttp/http.go and etcdserver/api/etcdhttp/peer.go.
package final class PeerPortHandler: ExchangeHandler {
  private let network: PeerNetwork
  private unowned let changes: any ClusterChanges
  private let hash: Hashing
  private let leases: PeerLeaseHandler
  private let pushReceiver: PushReceiver
  /// All other paths.
  private let pages: any ExchangeHandler

  /// Computes the hash of the keys at a revision.
  package typealias Hashing = (_ revision: Int64, _ done: @escaping (Result<KVHash, RPCStatus>) -> Void) -> Void

  package init(
    _ network: PeerNetwork, changes: any ClusterChanges, destination: Destination, pages: any ExchangeHandler,
    hash: @escaping Hashing
  ) {
    let member: MemberContext = network.member
    self.network = network
    self.changes = changes
    self.hash = hash
    leases = PeerLeaseHandler(proposer: member.proposer, status: member.status, state: member.stateMachine)
    pushReceiver = PushReceiver(network, member, destination)
    network.pushReceiver = pushReceiver
    self.pages = pages
  }

  private var membership: ClusterMembership { network.member.stateMachine.membership }
  private var transport: PeerTransport { network.transport }
  private var identity: PeerIdentity { network.transport.identity }

  /// A request whose body is collected before it is handled.
  private final class Request {
    let limit: Int
    var body = Bytes()
    let handle: (Exchange, Bytes) -> Void
    init(limit: Int, _ handle: @escaping (Exchange, Bytes) -> Void) {
      self.limit = limit
      self.handle = handle
    }
  }

  /// Marks an exchange whose request body is ignored: an open stream, or a request that has its reply already.
  private final class IgnoredBody {}

  // MARK: Exchanges

  package func requestBegan(_ exchange: Exchange) {
    let path = exchange.path
    // Members send no Origin header. A web page sent this, by a browser that can reach the peer port.
    if exchange.method == .post, exchange.headers.contains("origin") {
      return refuse(exchange, 403, "Forbidden")
    }
    // A follower of another cluster may still have its leader at this address, and would tell clients that their leases are gone.
    // Go members do not name their cluster here. The status is not 412, which in a promotion means that the learner is behind.
    if PeerLeaseHandler.paths.contains(path) || path.hasPrefix("/members/promote/"),
      exchange.headers.contains("x-etcd-cluster-id"), !identity.isOfCluster(exchange.headers)
    {
      return refuse(exchange, 421, "cluster ID mismatch")
    }
    if path.hasPrefix("/raft/stream/") {
      openStream(
        exchange,
        path.dropFirst("/raft/stream/".utf8.count).split(separator: "/", omittingEmptySubsequences: false))
    } else if path == "/raft" {
      guard isCompatiblePost(exchange) else { return }
      collectBody(exchange, limit: Limits.Peer.postBytes) { [unowned self] in receiveMessage($0, $1) }
    } else if path == TransferProtocol.imagePath || path == TransferProtocol.partPath {
      guard isCompatiblePost(exchange) else { return transport.snapshotReceiveFailed(from: nil) }
      let request = PushRequest(exchange, pushReceiver)
      exchange.connection?.isLink = true
      exchange.userData = request
      request.begin()
    } else if path == "/members/hashkv" {
      guard allows(exchange, .get, "GET") else { return }
      if network.replica.isWitness { return refuse(exchange, 400, RPCStatus.notSupportedForWitness.message) }
      // Members of 3.4 do not name their cluster here.
      if exchange.headers.contains("x-etcd-cluster-id"), !identity.isOfCluster(exchange.headers) {
        return refuse(exchange, 412, "cluster ID mismatch")
      }
      collectBody(exchange, limit: Limits.Peer.forwardedRequestBytes) { [unowned self] in hashKV($0, $1) }
    } else if path == StateRequest.path {
      guard allows(exchange, .post, "POST") else { return }
      guard identity.isOfCluster(exchange.headers) else { return refuse(exchange, 412, "cluster ID mismatch") }
      collectBody(exchange, limit: Limits.Peer.forwardedRequestBytes) { [unowned self] in sendState($0, $1) }
    } else if path == History.path {
      guard allows(exchange, .get, "GET") else { return }
      // The statement in the request only shows whether the sender has news, which this member then asks for.
      if let from = exchange.claimedSender, transport.peers[from] != nil {
        _ = transport.histories.admitsRequest(exchange.headers, from: from)
      }
      exchange.userData = IgnoredBody()
      let isProven = transport.dialer.gate != nil && exchange.connection?.certificateName != nil
      reply(
        exchange, json: (network.replica.statement.text + "\n").bytes,
        isProven ? [HistoryExchange.provenField: "true"] : [:])
    } else if path.hasPrefix("/members/promote/") {
      guard allows(exchange, .post, "POST") else { return }
      collectBody(exchange, limit: Limits.Peer.forwardedRequestBytes) { [unowned self] exchange, _ in
        promote(exchange)
      }
    } else if PeerLeaseHandler.paths.contains(path) {
      guard allows(exchange, .post, "POST") else { return }
      collectBody(exchange, limit: Limits.Peer.forwardedRequestBytes, leases.handle)
    } else {
      pages.requestBegan(exchange)
    }
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    switch exchange.userData {
    case let request as Request:
      exchange.consumed(bytes.count)
      guard request.body.count + bytes.count <= request.limit else {
        exchange.userData = IgnoredBody()
        return PlainText.reply(exchange, 413, "request is longer than \(request.limit) bytes\n")
      }
      request.body.append(contentsOf: bytes)
    case let receiving as PushRequest: receiving.receive(bytes)
    case is IgnoredBody: exchange.consumed(bytes.count)
    default: pages.requestBody(exchange, bytes)
    }
  }

  package func requestEnded(_ exchange: Exchange) {
    switch exchange.userData {
    case let request as Request: request.handle(exchange, Swift.exchange(&request.body, with: []))
    case let receiving as PushRequest: receiving.end()
    case is IgnoredBody: break
    default: pages.requestEnded(exchange)
    }
  }

  package func requestCancelled(_ exchange: Exchange) {
    switch exchange.userData {
    case let receiving as PushRequest: receiving.cancel()
    case let sending as StateSender: sending.lost(exchange)
    case is Request: if exchange.path == "/raft" { transport.receiveFailed(from: exchange.claimedSender) }
    case is IgnoredBody: for peer in transport.peers.values { peer.detach(exchange) }
    default: pages.requestCancelled(exchange)
    }
  }

  package func exchangeDrained(_ exchange: Exchange) {
    (exchange.userData as? StateSender)?.offer?.advance()
    if exchange.userData == nil { pages.exchangeDrained(exchange) }
  }

  package func awaitsBody(_ exchange: Exchange) -> Bool {
    switch exchange.userData {
    case is Request: true
    case let receiving as PushRequest: receiving.hasMinimumRate
    case is IgnoredBody, is StateSender: false
    default: pages.awaitsBody(exchange)
    }
  }

  package func requestStalled(_ exchange: Exchange) {
    (exchange.userData as? PushRequest)?.cancel()
    exchange.respond(408)
  }

  private func collectBody(_ exchange: Exchange, limit: Int, _ handle: @escaping (Exchange, Bytes) -> Void) {
    exchange.userData = Request(limit: limit, handle)
  }

  private func refuse(_ exchange: Exchange, _ status: Int, _ text: String, _ headers: HeaderList = HeaderList())
  {
    exchange.userData = IgnoredBody()
    var headers = headers
    headers.add("x-etcd-cluster-id", identity.clusterID.hex)
    PlainText.reply(exchange, status, text + "\n", headers)
  }

  private func allows(_ exchange: Exchange, _ method: EtcdHTTP.Method, _ name: String) -> Bool {
    if exchange.method == method { return true }
    refuse(exchange, 405, "Method Not Allowed", ["allow": name])
    return false
  }

  /// The reason to refuse a Raft request because of its sender's version or cluster; nil to accept it.
  private func refusal(of exchange: Exchange) -> String? {
    let headers: HeaderList = exchange.headers
    if let clusterID: String = headers["x-etcd-cluster-id"], !identity.isOfCluster(headers) {
      transport.warnings.refusedOtherCluster(clusterID, sender: headers["x-server-from"] ?? "")
    }
    if let refusal = identity.refusal(headers) { return refusal }
    // A removed member must get the reply that says so.
    if PeerIdentity.isUnsupported(headers), exchange.claimedSender.map(membership.isRemoved) != true {
      transport.warnings.refusedUnsupportedRelease(sender: headers["x-server-from"] ?? "")
      return LinkObstacle.unsupportedReleaseText
    }
    let isClone =
      exchange.claimedSender.map { network.isFromClone($0, peerURLs: headers["x-peerurls"]) } ?? false
    return isClone ? "another process has this member ID" : nil
  }

  // MARK: Streams

  private func openStream(_ exchange: Exchange, _ parts: [Substring]) {
    guard allows(exchange, .get, "GET") else { return }
    let version: HeaderList = ["x-server-version": etcdVersion]
    if let refusal = refusal(of: exchange) { return refuse(exchange, 412, refusal, version) }
    guard parts.count == 2, let kind = PeerStreamKind(rawValue: String(parts[0])) else {
      return refuse(exchange, 404, "invalid path", version)
    }
    guard let number = UInt64(parts[1], radix: 16) else {
      return refuse(exchange, 404, "invalid from", version)
    }
    let from = MemberID(number)
    if membership.isRemoved(from) {
      transport.log.paced(by: from.hex)?(
        .warning, "rejected the stream from peer \(from.hex) since it was removed",
        zap: ZapLine(
          .warning, "rejected stream from remote peer because it was removed",
          LogField("remote-peer-id-from", from.hex)))
      return refuse(exchange, 410, "removed member", transport.histories.adding(to: version))
    }
    guard let peer = transport.peers[from] else {
      // A new member whose addition is not applied here yet. It will try again; meanwhile replies go to it by POST.
      addRemote(exchange, from)
      return refuse(exchange, 404, "error sender not found", version)
    }
    guard exchange.headers["x-raft-to"] == identity.id.hex else {
      transport.warnings.refusedStream(from: from, addressedTo: exchange.headers["x-raft-to"] ?? "")
      return refuse(exchange, 412, "to field mismatch", version)
    }
    guard transport.histories.admitsRequest(exchange.headers, from: from) else {
      return refuse(exchange, 412, LinkObstacle.otherHistoryText, transport.histories.adding(to: version))
    }
    exchange.userData = IgnoredBody()
    exchange.connection?.isLink = true
    transport.noteRelease(of: from, exchange.headers)
    exchange.sendHeaders(200, transport.histories.adding(to: identity.streamHeaders))
    peer.attach(exchange, kind)
  }

  private func addRemote(_ exchange: Exchange, _ from: MemberID) {
    guard let text = exchange.headers["x-peerurls"], let urls = try? EndpointURL.list(parsing: text) else {
      return
    }
    transport.addRemote(from, urls: urls)
  }

  // MARK: Messages

  private func isCompatiblePost(_ exchange: Exchange) -> Bool {
    guard allows(exchange, .post, "POST") else { return false }
    if let refusal = refusal(of: exchange) {
      refuse(exchange, 412, refusal)
      return false
    }
    if let from = exchange.claimedSender {
      // A removed member gets the reply that tells it so.
      guard membership.isRemoved(from) || transport.histories.admitsRequest(exchange.headers, from: from) else {
        refuse(exchange, 412, LinkObstacle.otherHistoryText)
        return false
      }
      addRemote(exchange, from)
      transport.noteRelease(of: from, exchange.headers)
    }
    return true
  }

  private func receiveMessage(_ exchange: Exchange, _ body: Bytes) {
    guard let message = try? RaftMessage(decoding: body) else {
      transport.receiveFailed(from: exchange.claimedSender)
      return refuse(exchange, 400, "error unmarshalling raft message")
    }
    // A snapshot without its store cannot be installed.
    guard message.type != .snap else { return refuse(exchange, 400, "wrong raft message type") }
    let from = MemberID(message.from)
    transport.received(body.count, from: from)
    // This reply makes the sender exit, so it must not get it for a message that it only relays.
    if membership.isRemoved(exchange.claimedSender ?? from) {
      // 3.4 sends 500 here, although its code intends 403.
      return refuse(
        exchange, 403, "cannot process message from removed member",
        transport.histories.adding(to: HeaderList()))
    }
    network.input.receive(message, from: from)
    exchange.respond(204, identity.clusterHeader)
  }

  // MARK: Forwarded requests

  private func reply(_ exchange: Exchange, json: Bytes, _ headers: HeaderList = HeaderList()) {
    var headers = headers
    headers.add("content-type", "application/json")
    headers.add("x-etcd-cluster-id", identity.clusterID.hex)
    exchange.respond(200, headers, body: json)
  }

  private func promote(_ exchange: Exchange) {
    let digits = exchange.path.dropFirst("/members/promote/".utf8.count)
    guard let number = UInt64(digits) else {
      return refuse(exchange, 404, "member \(digits) not found in cluster")
    }
    changes.promote(MemberID(number)) { [unowned self] result in
      switch result {
      case .success(let members): reply(exchange, json: MemberRecord.list(members) + "\n".bytes)
      case .failure(.memberNotFound): refuse(exchange, 404, "membership: ID not found")
      case .failure(.memberNotLearner): refuse(exchange, 412, "membership: can only promote a learner member")
      case .failure(.learnerNotReady):
        refuse(exchange, 412, "etcdserver: can only promote a learner member which is in sync with leader")
      case .failure(let error): refuse(exchange, 500, error.message)
      }
    }
  }

  private func sendState(_ exchange: Exchange, _ body: Bytes) {
    guard let request = StateRequest(json: body) else {
      return refuse(exchange, 400, "error unmarshalling request")
    }
    guard
      membership[request.member] == nil
        || transport.histories.admitsRepair(exchange.headers, of: request.member)
    else {
      return refuse(exchange, 412, LinkObstacle.otherHistoryText)
    }
    exchange.connection?.isLink = true
    StateSender.answer(request, exchange, network)
  }

  private func hashKV(_ exchange: Exchange, _ body: Bytes) {
    guard let json = try? JSONValue(parsing: body), json.members != nil else {
      return refuse(exchange, 400, "error unmarshalling request")
    }
    hash(json["revision"]?.int64 ?? 0) { [unowned self] result in
      switch result {
      case .success(let hash):
        let text =
          "{\"header\":{\"revision\":\(hash.currentRevision)},"
          + "\"hash\":\(hash.hash),\"compact_revision\":\(hash.compactRevision),\"hash_revision\":\(hash.hashRevision)}\n"
        reply(exchange, json: text.bytes)
      case .failure(let error): refuse(exchange, 400, error.message)
      }
    }
  }
}

extension Exchange {
  /// The member that sent a request to the peer port, according to its headers. This is not verified.
  var claimedSender: MemberID? { MemberID(hex: headers["x-server-from"] ?? "") }
}
