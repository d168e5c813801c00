import Base
import Config
import Event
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
  private let writer: ClusterFileWriter
  private var fetch: MemberListFetch?
  /// nil without `--discovery-srv`.
  private var discovery: PeerDiscovery?

  init(_ loop: EventLoop, _ settings: Settings, _ resolver: Resolver, _ tls: UpstreamTLS, log: Log) {
    self.loop = loop
    self.settings = settings
    self.resolver = resolver
    self.tls = tls
    self.log = log
    writer = ClusterFileWriter(ClusterFile(dataDirectory: settings.dataDirectory), log)
  }

  /// Fetches the list from the first peer that has one. Calls `done` once, never from here.
  func fetch(
    from peers: [EndpointURL], _ done: @escaping (Result<MemberList, MemberList.Failure>) -> Void
  ) {
    let context: TLSContext?
    do throws(TLSError) {
      context = peers.contains(where: \.scheme.isSecure) ? try tls.context(.peers) : nil
    } catch {
      let text = "\(error)"
      return loop.post { done(.failure(MemberList.Failure(description: text))) }
    }
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: resolver, tls: context, dialTimeout: settings.proxyDialTimeout)
    fetch = MemberListFetch(dialer, peers) { [unowned self] result in
      fetch = nil
      done(result)
    }
  }

  /// The members' client URLs, without the proxy's own.
  func clientURLs(of list: MemberList) -> [EndpointURL] { list.clientURLs(besides: settings.listenClientURLs) }

  /// Follows the peer URLs that DNS names, where `--discovery-srv` is given.
  func followDNS(_ changed: @escaping ([EndpointURL]) -> Void) {
    guard !settings.discoveryDomain.isEmpty else { return }
    discovery = PeerDiscovery(
      loop, domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName, log: log, changed)
  }

  func save(_ peers: [EndpointURL]) { writer.write(peers) }

  /// Waits until the last peer URLs are written.
  func close() { writer.close() }
}

/// Writes `proxy/cluster` on a thread of its own, since a slow disk would hold up the loop.
final class ClusterFileWriter {
  private let pending = Mailbox<[EndpointURL]>()
  private var thread: Thread?
  private let file: ClusterFile
  private let log: Log

  init(_ file: ClusterFile, _ log: Log) {
    self.file = file
    self.log = log
  }

  func write(_ urls: [EndpointURL]) {
    pending.post(urls)
    guard thread == nil else { return }
    thread = Thread(name: "cluster-file") { [pending, file, log] in
      while let waiting = pending.waitForAll() {
        guard let newest = waiting.last else { continue }
        do throws(ClusterFile.Failure) { try file.write(newest) } catch {
          log(.warning, "proxy: could not keep the peer URLs for the next start: \(error)")
        }
      }
    }
  }

  /// Waits until the last URLs are written.
  func close() {
    pending.close()
    thread?.join()
    thread = nil
  }
}
