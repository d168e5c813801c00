import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMVCC
import EtcdMirror
import EtcdPolicy
import EtcdServices
import EtcdUpstream
import EtcdWire

/// Answers what clients ask before their first read, while the mirror serves through an outage: the version, the status and the members.
///
/// The answers are those of a member, refreshed every minute. Each is marked as stale, and none names a leader.
package final class SavedAnswers: AnswerSource {
  private struct Reply {
    let body: Bytes
    /// Empty for a call.
    let contentType: String
    let time: Instant
  }

  /// Members serve these without credentials.
  private static let pages: [String] = ["/version", "/v2/members", "/v2/machines"]

  private unowned let host: MirrorHost
  private let members: UpstreamMembers
  /// By the path of a page, or the name of a method.
  private var answers: [String: Reply] = [:]
  private var nextRefresh: Instant?
  private var openCalls: Int = 0
  /// The first refresh has ended, whatever its outcome.
  private(set) var isRefreshed: Bool = false
  /// It may be called after the host has gone.
  private let onNewAnswer: () -> Void

  init(_ host: MirrorHost, _ members: UpstreamMembers) {
    self.host = host
    self.members = members
    onNewAnswer = { [reference = host.unownedSelf] in reference.target?.storeSoon() }
  }

  // MARK: Serving

  /// A member without a quorum still answers these questions itself.
  private var isNeeded: Bool { members.outage.severity == .total && host.answersDuringOutage }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    guard let saved = answers[call.server.method.name] else { return false }
    let needsQuorum: Bool =
      call.kind == .memberList ? try message.decoded(MemberListRequest.self).linearizable : false
    // No member can check a token that this proxy has issued, or issue one without a quorum.
    let needsUser: Bool = host.clients.saves.certificates && !host.clients.isOpen
    guard isNeeded || (needsQuorum || needsUser) && host.isServingOutage else { return false }
    // With authentication, members answer both calls only for a user.
    switch host.outage.logins.decide(call, needsLeader: needsQuorum, covers: { _ in true }) {
    case .allow: break
    case .refuse(let status): throw status
    case .forward: return false
    }
    if call.kind == .memberList, var list = try? MemberListResponse(decoding: saved.body) {
      list.header?.staleSeconds = mark(call.exchange, saved)
      call.send(list.encoded())
    } else if var status = try? StatusResponse(decoding: saved.body) {
      status.header?.staleSeconds = mark(call.exchange, saved)
      status.header?.revision = host.header.revision
      status.leader = 0
      status.errors = [RPCStatus.noLeader.message]
      call.send(status.encoded())
    }
    return call.server.isFinished
  }

  package func hasPage(for exchange: Exchange) -> Bool {
    exchange.method == .get && isNeeded && Self.pages.contains(exchange.path) && answers[exchange.path] != nil
  }

  package func sendPage(_ exchange: Exchange) {
    guard let saved = answers[exchange.path] else { return }
    mark(exchange, saved)
    exchange.respond(200, ["content-type": saved.contentType], body: saved.body)
  }

  /// Returns the age of the answer, rounded up.
  @discardableResult
  private func mark(_ exchange: Exchange, _ answer: Reply) -> UInt64 {
    let seconds: UInt64 =
      max(host.ageSeconds, UInt64(max(0, (host.now - answer.time).nanoseconds)) / 1_000_000_000) + 1
    exchange.replyFields.add("etcd-stale-seconds", "\(seconds)")
    return seconds
  }

  // MARK: Refreshing

  func tick() {
    if nextRefresh != nil, openCalls == 0 { isRefreshed = true }
    guard host.isReceivingChanges, host.now >= nextRefresh ?? host.now else { return }
    let began: Instant = host.now
    nextRefresh = began + Limits.SavedAnswers.interval
    fetch(EtcdRPC.status, StatusRequest(), began, header: \.header)
    fetch(EtcdRPC.memberList, MemberListRequest(), began, header: \.header)
    for path in Self.pages where !members.servesOnlyGRPC {
      openCalls += 1
      members.page(path).start(timeout: Limits.SavedAnswers.callTime) { [weak self] reply in
        self?.openCalls -= 1
        guard reply.failure == nil, reply.status < 500, !reply.headers.contains("etcd-stale-seconds") else {
          return self?.retrySoon() ?? ()
        }
        let answer = Reply(body: reply.body, contentType: reply.headers["content-type"] ?? "", time: began)
        self?.save(reply.status == 200 && reply.body.count < reply.bodyLimit ? answer : nil, as: path)
      }
    }
  }

  private func fetch<Query, Response>(
    _ unary: Unary<Query, Response>, _ query: Query, _ began: Instant,
    header: @escaping (Response) -> ResponseHeader?
  ) {
    openCalls += 1
    host.client.call(unary, query, deadline: began + Limits.SavedAnswers.callTime) { [weak self] result in
      self?.openCalls -= 1
      switch result {
      case .success(let reply) where header(reply)?.staleSeconds ?? 0 == 0:
        self?.save(Reply(body: reply.encoded(), contentType: "", time: began), as: unary.method.name)
      case .failure(let failure) where !failure.status.isOutage: self?.save(nil, as: unary.method.name)
      default: self?.retrySoon()
      }
    }
  }

  private func retrySoon() {
    nextRefresh = nextRefresh.map { min($0, members.now + Limits.SavedAnswers.callTime) }
  }

  private func save(_ answer: Reply?, as name: String) {
    if exchange(&answers[name], with: answer) == nil, answer != nil { onNewAnswer() }
  }

  func removeAll() {
    answers = [:]
    nextRefresh = nil
    isRefreshed = false
  }

  // MARK: The disk

  func json(asOf time: Instant) -> JSONValue {
    .object(
      answers.sorted { $0.key < $1.key }.map { name, answer in
        JSONValue.Member(
          name,
          JSONValue([
            "body": .string(Base64.encode(answer.body)), "type": .string(answer.contentType),
            "age": .integer((time - answer.time).nanoseconds),
          ]))
      })
  }

  func load(_ json: JSONValue, asOf time: Instant) {
    for member in json.members ?? [] {
      guard let body = member.value["body"]?.base64Bytes,
        let fetched = member.value["age"]?.instant(before: time)
      else { continue }
      answers[member.name] = Reply(body: body, contentType: member.value["type"]?.string ?? "", time: fetched)
    }
  }
}
