import Base
import Config
import Event
import HTTP
import Platform
import TLS
import Transport

/// Where the HTTP proxy gets the list of members, and where it keeps their peer URLs for the next start.
final class MemberListSource {
  private unowned let loop: EventLoop
  private let settings: Settings
  private let resolver: Resolver
  private let tls: UpstreamTLS
  private let log: Log
  /// Writes `proxy/cluster`, since a slow disk would hold up the loop. Nil until there is something to write.
  private var writer: Thread?
  private let unwritten: Mailbox<[EndpointURL]> = Mailbox()
  private var fetch: PeerFetch?
  /// nil without `--discovery-srv`.
  private var discovery: PeerDiscovery?

  init(_ loop: EventLoop, _ settings: Settings, _ resolver: Resolver, _ tls: UpstreamTLS, log: Log) {
    self.loop = loop
    self.settings = settings
    self.resolver = resolver
    self.tls = tls
    self.log = log
  }

  typealias Done = (Result<MemberList, ProxyFailure>) -> Void

  /// Fetches the list from the first peer that has one. Calls `done` once, never from here.
  /// As etcd 3.4: etcdserver/cluster_util.go, GetClusterFromRemotePeers.
  func fetch(from peers: [EndpointURL], _ done: @escaping Done) {
    let context: TLSContext?
    do throws(TLSError) {
      context = peers.contains(where: \.scheme.isSecure) ? try tls.context(.peers) : nil
    } catch { return fail("\(error)", done) }
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: resolver, tls: context, dialTimeout: settings.proxyDialTimeout)
    ask(peers[...], dialer, reasons: [], done)
  }

  /// - Parameter reasons: why the peers before these gave no list.
  private func ask(
    _ peers: ArraySlice<EndpointURL>, _ dialer: PeerCall.Dialer, reasons: [String], _ done: @escaping Done
  ) {
    guard let peer = peers.first else {
      return fail(reasons.isEmpty ? "no peer URL is known" : reasons.joined(separator: "; "), done)
    }
    let request = Request("GET", "/members", authority: peer.authority, scheme: peer.scheme.rawValue)
    fetch = PeerFetch(dialer, peer, request, timeout: Limits.HTTPProxy.memberListTimeout) {
      [weak self] result in
      do {
        let reply: PeerFetch.Reply = try result.get()
        guard reply.status == 200 else {
          throw ProxyFailure("GET /members was answered with status \(reply.status)")
        }
        done(.success(try MemberList(body: reply.body, clusterHeader: reply.headers["x-etcd-cluster-id"])))
      } catch {
        guard let self else { return }
        let reason: String = (error as? PeerFetchFailure)?.rejection.map(tls.reason(forPeer:)) ?? "\(error)"
        ask(peers.dropFirst(), dialer, reasons: reasons + ["\(peer.text): \(reason)"], done)
      }
    }
  }

  private func fail(_ reason: String, _ done: @escaping Done) {
    loop.post { done(.failure(ProxyFailure(reason))) }
  }

  /// The members' endpoints, without the proxy's own.
  func endpoints(of list: MemberList) -> [MemberEndpoint] {
    list.clientURLs(besides: settings.listenClientURLs).map {
      MemberEndpoint(url: $0, name: list.names[$0] ?? "", role: list.roles[$0])
    }
  }

  /// Follows the peer URLs that DNS names, where `--discovery-srv` is given.
  func followDNS(_ changed: @escaping ([EndpointURL]) -> Void) {
    guard !settings.discoveryDomain.isEmpty else { return }
    discovery = PeerDiscovery(
      loop, domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName, log: log, changed)
  }

  func save(_ peers: [EndpointURL]) {
    unwritten.post(peers)
    guard writer == nil else { return }
    let file: ClusterFile = ClusterFile(dataDirectory: settings.dataDirectory)
    writer = Thread(name: "cluster-file") { [unwritten, log] in
      while let waiting = unwritten.waitForAll() {
        guard let newest = waiting.last else { continue }
        do throws(ProxyFailure) { try file.write(newest) } catch {
          log(.warning, "proxy: could not keep the peer URLs for the next start: \(error)")
        }
      }
    }
  }

  /// Waits until the last peer URLs are written.
  func close() {
    unwritten.close()
    writer.take()?.join()
  }
}
