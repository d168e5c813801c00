import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport
import Glibc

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
  private var survey: PeerSurvey?
  /// Holds the idle connections between two surveys.
  private var lastDialer: PeerCall.Dialer?
  /// nil without `--discovery-srv` and `--join`.
  private var discovery: PeerDiscovery?
  private var isFailing: Bool = false

  init(_ loop: EventLoop, _ settings: Settings, _ resolver: Resolver, _ tls: UpstreamTLS, log: Log) {
    self.loop = loop
    self.settings = settings
    self.resolver = resolver
    self.tls = tls
    self.log = log
  }

  /// Asks all these peers. Calls `done` once, never from here.
  func survey(
    _ peers: [EndpointURL], isUsable: @escaping (ClusterIdentity) -> Bool,
    _ done: @escaping (PeerSurvey.Results) -> Void
  ) {
    let context: TLSContext?
    do throws(TLSError) {
      context = peers.contains(where: \.scheme.isSecure) ? try tls.context(.peers) : nil
    } catch {
      return loop.post { done(peers.map { ($0, .failure(ProxyFailure("\(error)"))) }) }
    }
    let dialer =
      lastDialer.flatMap { $0.tls === context ? $0 : nil }
      ?? PeerCall.Dialer(
        loop: loop, resolver: resolver, tls: context, dialTimeout: settings.proxyDialTimeout)
    lastDialer = dialer
    survey = PeerSurvey(
      peers, dialer, tls, loop: loop, reusesConnections: settings.join.isOn, isUsable: isUsable, done)
  }

  /// While no saved peer gives a usable list, logs once why a restart with other flags would not help.
  func noteSurvey(hasFailed: Bool) {
    let path: String = ClusterFile(dataDirectory: settings.dataDirectory).path
    guard !exchange(&isFailing, with: hasFailed), hasFailed, !settings.join.isOn, access(path, F_OK) == 0 else {
      return
    }
    log(
      .warning,
      "proxy: none of the peers saved in \(goQuoted(path)) can be used. That file overrides --initial-cluster and discovery: "
        + "if the cluster has other members now, remove it and restart the proxy")
  }

  /// The members' endpoints, without the proxy's own.
  func endpoints(of list: MemberList) -> [MemberEndpoint] {
    list.clientURLs(besides: settings.listenClientURLs).map {
      MemberEndpoint(url: $0, name: list.names[$0] ?? "", role: list.roles[$0])
    }
  }

  /// Follows the peer URLs that DNS names, where `--discovery-srv` or `--join` is given.
  func followDNS(_ changed: @escaping ([EndpointURL]) -> Void) {
    if let target = settings.join.target {
      discovery = PeerDiscovery(loop, joining: target, proxy: settings.discoveryProxy, log: log, changed)
    }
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
