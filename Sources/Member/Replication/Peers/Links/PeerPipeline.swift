import EtcdBase
import EtcdHTTP
import EtcdTransport
import EtcdWire

/// Sends messages to one member by a POST request each, while no stream is open.
/// As etcd 3.4: etcdserver/api/rafthttp/pipeline.go.
final class PeerPipeline {
  private unowned let transport: PeerTransport
  private let id: MemberID
  private let url: () -> EndpointURL
  private var waiting: [RaftMessage] = []
  private var underWay: ObjectTable<PeerFetch> = ObjectTable()
  private let failed: (String) -> Void

  /// - Parameter failed: called with the reason when a message is lost.
  init(
    _ transport: PeerTransport, to id: MemberID, url: @escaping () -> EndpointURL,
    failed: @escaping (String) -> Void
  ) {
    self.transport = transport
    self.id = id
    self.url = url
    self.failed = failed
  }

  /// A further message would have to wait.
  var isBusy: Bool { underWay.count >= Limits.Peer.concurrentPosts }

  /// Returns false if too many messages would be ahead of it. On a narrow link, entries can wait for longer than an election timeout or a
  /// lease's TTL, so all other messages pass them.
  func send(_ message: RaftMessage) -> Bool {
    func carriesEntries(_ message: RaftMessage) -> Bool { message.type == .app || message.type == .prop }
    let firstEntries: Int? = carriesEntries(message) ? nil : waiting.firstIndex(where: carriesEntries)
    let place = firstEntries ?? waiting.endIndex
    guard place < Limits.Peer.waitingPosts else { return false }
    waiting.insert(message, at: place)
    postNext()
    return true
  }

  func stop() {
    waiting = []
    for fetch in underWay.values { fetch.cancel() }
    underWay = ObjectTable()
  }

  private func postNext() {
    while underWay.count < Limits.Peer.concurrentPosts, !waiting.isEmpty { post(waiting.removeFirst()) }
  }

  private func post(_ message: RaftMessage) {
    let url = url()
    var headers = transport.linkHeaders
    headers.add("content-type", "application/protobuf")
    let body = message.encoded()
    transport.sent(body.count, to: id)
    let request = Request("POST", "/raft", at: url, headers: headers, body: .bytes(body))
    let isOwn = MemberID(message.from) == transport.identity.id
    var key: ObjectIdentifier?
    let fetch = PeerFetch(transport.dialer, url, request, reusesConnection: true) { [weak self] result in
      guard let self else { return }
      if let key { underWay[key] = nil }
      handle(result, isOwn: isOwn)
      postNext()
    }
    key = ObjectIdentifier(fetch)
    underWay[ObjectIdentifier(fetch)] = fetch
  }

  /// - Parameter isOwn: false for a proposal or read that this member relays. Go etcd answers such a message with 403
  ///   if its author was removed.
  private func handle(_ result: Result<PeerFetch.Reply, PeerFetchFailure>, isOwn: Bool) {
    switch result {
    case .success(let reply) where reply.status == 204: break
    case .success(let reply):
      if reply.status == 403, isOwn, transport.identity.isOfCluster(reply.headers) {
        transport.histories.noteRefusal(reply.headers, from: id, isProven: reply.isProven)
        transport.input.peerSaysRemoved()
      }
      let text = String(utf8: reply.body).split(separator: "\n").first.map { String($0) } ?? ""
      failed("unexpected http status \(reply.status) while posting: \(text)")
    case .failure(let failure): failed(failure.text)
    }
  }
}
