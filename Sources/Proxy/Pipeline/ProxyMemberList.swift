import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdPlatform
import EtcdProxyHistory
import EtcdServices
import EtcdSettings
import EtcdUpstream
import EtcdWire

/// Lists the proxies instead of the members, so that clients that follow the member list stay with the proxies.
/// As etcd 3.4: proxy/grpcproxy/cluster.go, MemberList.
final class ProxyMemberList: AnswerSource {
  private let advertised: AdvertisedURLs
  /// It follows readonly mode, which a reload can change.
  var hidesMembers: Bool
  private let upstream: UpstreamMembers
  /// Nil without `--resolver-prefix`.
  private let registration: Registration?
  /// The next program replaces the registration. Removing it first would take the address away from clients.
  var staysRegistered: Bool = false

  init(_ link: ClusterLink, _ settings: PipelineSettings) {
    advertised = settings.advertised
    hidesMembers = settings.features.advertisesSelf
    upstream = link.members
    registration = settings.registration.map {
      Registration(
        link.client, prefix: (settings.features.namespace + $0.prefix).bytes,
        address: settings.advertised.address,
        ttl: $0.ttlSeconds, log: link.log)
    }
  }

  func start() { registration?.start() }
  func dropState(_ reason: StateLoss) { if reason == .historyChanged { registration?.followAgain() } }
  func drain(_ done: @escaping () -> Void) {
    if let registration, !staysRegistered { registration.revoke(done) } else { done() }
  }

  func answers(_ head: CallHead) -> Bool {
    hidesMembers || head.encoding == .grpc && !advertised.address.isEmpty
  }

  func serve(_ call: ProxyCall, _ message: ByteSpan) -> Bool {
    guard answers(call.head) else { return false }
    // Go's proxy sends no header, but clients of the JSON API expect one.
    let header =
      hidesMembers ? ResponseHeader(clusterID: upstream.history.decision.followed?.cluster ?? 0) : nil
    call.server.reply(MemberListResponse(header: header, members: members(for: call.exchange)))
    return true
  }

  /// Returns false unless the request is for a member list of the v2 API, and has been answered.
  func serveV2(_ exchange: Exchange) -> Bool {
    guard hidesMembers, exchange.method == .get || exchange.method == .head else { return false }
    switch exchange.path {
    case "/v2/machines":
      let urls = members(for: exchange).flatMap(\.clientURLs).joined(separator: ", ")
      exchange.respond(200, ["content-type": "text/plain; charset=utf-8"], body: urls.bytes)
    case "/v2/members", "/v2/members/":
      send(JSONValue(["members": .array(members(for: exchange).map(Self.json))]), exchange)
    case "/v2/members/leader": send(Self.json(members(for: exchange)[0]), exchange)
    default: return false
    }
    return true
  }

  private func members(for exchange: Exchange) -> [ClusterMember] {
    var proxies = (registration?.proxies ?? []).map { (name: $0.name, urls: [$0.address]) }
    if proxies.isEmpty {
      let urls: [String] =
        hidesMembers ? advertised.urls(for: exchange, except: upstream.pools.map(\.url)) : [advertised.address]
      proxies = [(System.current.hostName, urls)]
    }
    return proxies.map { name, urls in
      ClusterMember(
        name: name, clientURLs: exchange.isGRPC ? urls : urls.map { AdvertisedURLs.url($0, for: exchange) })
    }
  }

  private static func json(_ member: ClusterMember) -> JSONValue {
    JSONValue([
      "id": .string(String(member.id, radix: 16)), "name": .string(member.name), "peerURLs": .array([]),
      "clientURLs": JSONValue(strings: member.clientURLs),
    ])
  }

  private func send(_ json: JSONValue, _ exchange: Exchange) {
    exchange.respond(200, ["content-type": "application/json"], body: json.serialized() + [0x0A])
  }
}
