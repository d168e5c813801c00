import EtcdBase
import EtcdProxyHistory

/// Decides which addresses a proxy with `--join` may use. It does no I/O.
///
/// Fault model: the address of a stopped member may pass to another cluster, while member lists and the proxy's files still contain it.
/// `HistoryChoice` recognizes an unrelated cluster. One that runs on copies of the volumes has the same identity, however, or even a
/// later timeline, so only the addresses tell it apart.
///
/// Rules:
/// - A DNS name lists all members. An address that it omits is used only as long as a peer that was listed keeps answering there, which
///   bridges an incomplete answer. While no name server replies, the last answer stands.
/// - A list of URLs has only seeds, and so has a name that has never listed a majority of the voters, such as that of a load balancer.
///   Learned addresses are then used too.
/// - In both cases, a peer is foreign if most listed peers of its cluster report other addresses for all other members.
///
/// Example: A, B and C are members. C stops, and a copy starts at its address. The name lists only A and B, so the proxy uses those two,
/// although their member list still has C's address.
struct JoinScope {
  /// Why a proxy has no endpoint left.
  static let vacancy: String =
    "no member answers at the addresses of --join, and it does not name the earlier ones any more"

  /// The current answer; nil before the first.
  var named: Set<EndpointURL>?
  /// The answer may be a load balancer's address in place of SRV records, so it does not rule out other addresses by itself.
  var isGuess: Bool = false {
    didSet { if isGuess, covered == nil { hasOnlySeeds = true } }
  }
  private let isDNSName: Bool
  private var hasOnlySeeds: Bool
  /// The peer URLs of the last member list of whose voters the name listed a majority.
  private var covered: [EndpointURL]?
  /// Members serve clients at their peer addresses, and not on a network of their own.
  private var namesClientHosts: Bool = false
  /// The replies of the last survey that counted.
  private var trusted: [EndpointURL: PeerSurvey.Reply] = [:]
  private var foreign: Set<EndpointURL> = []
  /// `MemberList.peersByClient` of the last lists that counted.
  private var peersByClient: [EndpointURL: Set<EndpointURL>] = [:]

  init(isDNSName: Bool) { (self.isDNSName, hasOnlySeeds) = (isDNSName, !isDNSName) }

  /// Turns the replies that must not count into failures, and removes the client URLs that must not be used from the others.
  ///
  /// - Parameter results: of the named and the known peers together.
  mutating func screen(_ results: PeerSurvey.Results) -> PeerSurvey.Results {
    var replies: [EndpointURL: PeerSurvey.Reply] = [:]
    for case (let peer, .success(let reply)) in results { replies[peer] = reply }
    let listed = replies.filter { named?.contains($0.key) == true }
    foreign.formIntersection(results.map(\.peer))
    judge(replies, by: listed.isEmpty ? replies.filter { trusted[$0.key] != nil } : listed)
    for (peer, reply) in listed where isDNSName && !foreign.contains(peer) { measureCoverage(of: reply.list) }
    trusted = replies.filter {
      !foreign.contains($0.key) && isInScope($0.key, $0.value, isUnlisted: isGuess && listed.isEmpty)
    }
    if !trusted.isEmpty {
      peersByClient = trusted.values.reduce(into: [:]) { $0.merge($1.list.peersByClient) { $0.union($1) } }
    }
    return results.map { peer, result in
      guard case .success(var reply) = result else { return (peer, result) }
      guard trusted[peer] != nil else {
        return (peer, .failure(ProxyFailure("--join does not lead to the member at this address")))
      }
      reply.list.clientURLs.removeAll { !admits(client: $0) }
      return (peer, .success(reply))
    }
  }

  /// Whether requests may go to this client URL, as of the last survey.
  func admits(client url: EndpointURL) -> Bool {
    // A member that has lost its address to another process has a unix URL in its place.
    let peers = (peersByClient[url] ?? []).filter { !foreign.contains($0) && !$0.scheme.isUnix }
    guard !peers.isEmpty, !hasOnlySeeds, let current = named?.union(trusted.keys) else { return !peers.isEmpty }
    // The peer URL and the client URL of a member that has moved are recorded one after the other.
    if namesClientHosts, url.hasAddress { return current.contains { $0.host == url.host } }
    return !current.isDisjoint(with: peers)
  }

  /// - Parameter isUnlisted: the answer counts as an empty one.
  private func isInScope(_ peer: EndpointURL, _ reply: PeerSurvey.Reply, isUnlisted: Bool) -> Bool {
    guard !hasOnlySeeds, let named, !named.contains(peer) else { return true }
    guard trusted[peer]?.identity.conflicts(with: reply.identity) == false else { return false }
    return named.isEmpty || isUnlisted
      ? reply.list.peerURLs == covered : !named.isDisjoint(with: reply.list.peerURLs)
  }

  private mutating func judge(
    _ replies: [EndpointURL: PeerSurvey.Reply], by judges: [EndpointURL: PeerSurvey.Reply]
  ) {
    for (peer, reply) in replies {
      // `HistoryChoice` decides between different identities.
      let lists = judges.values.filter { !$0.identity.conflicts(with: reply.identity) }.map(\.list.peerURLs)
      guard !lists.isEmpty else { continue }
      let others = Set(reply.list.peerURLs).subtracting([peer])
      let agreeing = lists.count { $0 == reply.list.peerURLs || !others.isDisjoint(with: $0) }
      if agreeing * 2 < lists.count { foreign.insert(peer) } else { foreign.remove(peer) }
    }
  }

  private mutating func measureCoverage(of list: MemberList) {
    let (named, voters) = (named ?? [], Set(list.peerURLs).subtracting(list.nonVoterPeers))
    if voters.intersection(named).count * 2 > voters.count { covered = list.peerURLs }
    hasOnlySeeds = covered == nil
    if list.clientURLs.contains(where: { url in url.hasAddress && named.contains { $0.host == url.host } }) {
      namesClientHosts = true
    }
  }
}
