import EtcdBase
import EtcdHTTP
import EtcdInterfaces
import EtcdPeers
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport

/// Replies with a page of every member: this one's own, and those that the others serve on their peer ports.
final class ClusterPages {
  private let own: MemberID
  private let membership: ClusterMembership
  private let transport: PeerTransport
  /// By path: requests for the same page get the same reply.
  private var waiting: [String: [Exchange]] = [:]

  init(_ member: MemberContext, _ transport: PeerTransport) {
    own = member.status.id
    membership = member.stateMachine.membership
    self.transport = transport
  }

  /// Replies with `{"members":[{"id":…,"name":…,"page":…}]}`, or with a `problem` instead of a page.
  ///
  /// - Parameter path: with its query, the same on the peer port.
  func reply(_ exchange: Exchange, path: String, own page: Bytes) {
    if waiting[path]?.append(exchange) != nil { return }
    guard waiting.count < Limits.Page.clusterPages else {
      return PlainText.reply(exchange, 503, "too many requests\n")
    }
    waiting[path] = [exchange]
    // The others check the user's rights again: their pages are open to whoever reaches the peer port.
    let user: HeaderList =
      exchange.headers["authorization"].map { ["authorization": $0] } ?? [
        IdentityFields.claim: IdentityFields.ownRequest
      ]
    var found: [MemberID: Result<Bytes, PeerFetchFailure>] = [own: .success(page)]
    transport.fetchFromOthers(PeerPage(path, headers: user, timeout: Limits.Page.clusterPageTimeout)) {
      member, result in
      // Members of Go etcd do not have these pages.
      found[member.id] = result.flatMap {
        $0.status == 200 ? .success($0.body) : .failure(PeerFetchFailure(text: "its reply was \($0.status)"))
      }
    } done: { [unowned self] in
      finish(path, found)
    }
  }

  private func finish(_ path: String, _ found: [MemberID: Result<Bytes, PeerFetchFailure>]) {
    // A member may have joined meanwhile.
    let rows = membership.members.compactMap { member in found[member.id].map { (member: member, page: $0) } }
    var json = JSONWriter()
    json.raw("{\"members\":")
    json.array(rows) { row, json in
      json.raw("{\"id\":\"\(row.member.id.hex)\",\"name\":")
      json.string(row.member.name)
      switch row.page {
      case .success(let page):
        json.raw(",\"page\":")
        json.raw(page)
      case .failure(let failure):
        json.raw(",\"problem\":")
        json.string(failure.text)
      }
      json.raw("}")
    }
    json.raw("}\n")
    for exchange in waiting.removeValue(forKey: path) ?? [] { ConsolePages.reply(exchange, json.bytes) }
  }
}
