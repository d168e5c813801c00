import Base
import Event
import HTTP
import StateMachine
import Telemetry
import Transport

/// Replies with a page of every member: this one's own, and those that the others serve on their peer ports.
final class ClusterPages {
  /// Requests for the same page, which get the same reply.
  private final class Question {
    let path: String
    var exchanges: [Exchange]
    var fetches: [PeerFetch] = []
    var pendingCount = 0
    /// By member: its page as JSON, or the reason why there is none.
    var found: [MemberID: Result<Bytes, PeerFetchFailure>] = [:]

    init(_ path: String, _ exchange: Exchange) {
      self.path = path
      exchanges = [exchange]
    }
  }

  private let own: MemberID
  private let membership: ClusterMembership
  private unowned let network: PeerNetwork
  private var questions: [Question] = []

  init(_ own: MemberID, _ membership: ClusterMembership, _ network: PeerNetwork) {
    self.own = own
    self.membership = membership
    self.network = network
  }

  /// Replies with `{"members":[{"id":…,"name":…,"page":…}]}`, or with a `problem` instead of a page.
  ///
  /// - Parameter path: with its query, the same on the peer port.
  func reply(_ exchange: Exchange, path: String, own page: Bytes) {
    if let question = questions.first(where: { $0.path == path }) { return question.exchanges.append(exchange) }
    guard questions.count < Limits.Page.clusterPages else {
      return PlainText.reply(exchange, 503, "too many requests\n")
    }
    let question = Question(path, exchange)
    question.found[own] = .success(page)
    questions.append(question)
    // The others check the user's rights again: their pages are open to whoever reaches the peer port.
    var user = HeaderList()
    if let field = exchange.headers["authorization"] { user.add("authorization", field) }
    for member in membership.members where member.id != own { ask(member, question, as: user) }
    finish(question)
  }

  private func ask(_ member: MemberRecord, _ question: Question, as user: HeaderList) {
    if let obstacle = network.transport.peers[member.id]?.obstacle {
      return question.found[member.id] = .failure(PeerFetchFailure(text: obstacle))
    }
    guard let url = network.transport.peers[member.id]?.url ?? member.peerEndpoints.first else {
      return question.found[member.id] = .failure(PeerFetchFailure(text: "it has no peer URL"))
    }
    let request = Request(
      "GET", question.path, authority: url.authority, scheme: url.scheme.rawValue, headers: user)
    question.pendingCount += 1
    question.fetches.append(
      PeerFetch(
        network.transport.dialer, url, request, timeout: Limits.Page.clusterPageTimeout, isRepeatable: true
      ) { [unowned self, unowned question] result in
        question.found[member.id] = result.flatMap { reply in
          // Members of Go etcd do not have these pages.
          reply.status == 200
            ? .success(reply.body) : .failure(PeerFetchFailure(text: "its reply was \(reply.status)"))
        }
        question.pendingCount -= 1
        finish(question)
      })
  }

  /// Replies once all members have answered.
  private func finish(_ question: Question) {
    guard question.pendingCount == 0 else { return }
    questions.removeAll { $0 === question }
    // A member may have joined meanwhile.
    let members = membership.members.filter { question.found[$0.id] != nil }
    var json = JSONWriter()
    json.raw("{\"members\":[")
    for (place, member) in members.enumerated() {
      if place > 0 { json.raw(",") }
      json.raw("{\"id\":\"\(member.id.hex)\",\"name\":")
      json.string(member.name)
      switch question.found[member.id] {
      case .success(let page)?:
        json.raw(",\"page\":")
        json.raw(page)
      case .failure(let failure)?:
        json.raw(",\"problem\":")
        json.string(failure.text)
      case nil: break
      }
      json.raw("}")
    }
    json.raw("]}\n")
    for exchange in question.exchanges {
      exchange.respond(
        200, ["content-type": "application/json", "cache-control": "no-store"], body: json.bytes)
    }
  }
}
