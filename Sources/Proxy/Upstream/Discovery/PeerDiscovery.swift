import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdPlatform

/// Follows the peer URLs that DNS names, for the HTTP proxy.
final class PeerDiscovery {
  /// Called after each lookup with exactly what it found, which is nothing after a failure.
  var onAnswer: ([EndpointURL]) -> Void = { _ in }
  /// The last answer that a name server has given, which may be empty. Nil before the first.
  private(set) var named: Set<EndpointURL>?
  /// For the log.
  private let source: String
  private let log: Log
  private let replies: Mailbox<SRVWatcher.LookupResult>
  private let wake = Wake()
  private var watch: WakeWatch?
  private let watcher: SRVWatcher
  private var peers: [EndpointURL] = []
  /// Why the last query failed; empty if it succeeded.
  private var queryFailure = ""

  /// Calls `changed` when DNS names other peers. Never with none: a missing record does not prove that the peers are gone.
  convenience init(
    _ loop: EventLoop, domain: String, serviceName: String, log: Log,
    _ changed: @escaping ([EndpointURL]) -> Void
  ) {
    let look: @Sendable () -> SRVWatcher.LookupResult = {
      Result { () throws(SRVFailure) in try .lookUp(.members, domain: domain, serviceName: serviceName) }
    }
    self.init(loop, source: "SRV records of \(domain)", look, log, changed)
  }

  convenience init(
    _ loop: EventLoop, joining target: JoinTarget, proxy: String = "", log: Log,
    _ changed: @escaping ([EndpointURL]) -> Void
  ) {
    self.init(
      loop, source: "the addresses of --join", { .success(JoinLookup(target, proxy: proxy).run()) }, log,
      changed)
  }

  /// Reads a discovery token in the background, because its service may be gone. Release the object after the first answer.
  convenience init(_ loop: EventLoop, tokenOf settings: Settings) {
    let look: @Sendable () -> SRVWatcher.LookupResult = {
      let urls: [EndpointURL] = (try? discoverPeers(settings, seed: 1, .silent)) ?? []
      return .success(JoinLookup(.urls(urls)).run())
    }
    self.init(loop, source: "the discovery token", look, .silent) { _ in }
  }

  private init(
    _ loop: EventLoop, source: String, _ look: @escaping @Sendable () -> SRVWatcher.LookupResult, _ log: Log,
    _ changed: @escaping ([EndpointURL]) -> Void
  ) {
    self.source = source
    self.log = log
    replies = Mailbox { [wake] in wake.signal() }
    watcher = SRVWatcher(look: look) { [replies] in
      replies.post($0)
    }
    watch = wake.watch(on: loop) { [unowned self] in
      for reply in replies.takeAll() {
        if let records = try? reply.get(), records.partialFailure == nil || records.isAbsent {
          named = Set(Self.urls(records))
        }
        handle(reply, changed)
        onAnswer((try? reply.get()).map(Self.urls) ?? [])
      }
    }
  }

  private func handle(_ reply: SRVWatcher.LookupResult, _ changed: ([EndpointURL]) -> Void) {
    switch reply {
    case .failure(let failure): keep("\(failure)")
    case .success(let records):
      // An incomplete reply removes no peer.
      if let failure = records.partialFailure, !peers.isEmpty { return keep(failure) }
      let urls = Self.urls(records)
      guard !urls.isEmpty else { return keep(records.partialFailure ?? "there are no records") }
      if !queryFailure.isEmpty {
        log(.info, "\(source) can be read again")
        queryFailure = ""
      }
      guard urls != peers else { return }
      peers = urls
      log(.info, "DNS names the peers [\(urls.map(\.text).joined(separator: " "))]")
      changed(urls)
    }
  }

  /// One URL for each host and port. A peer with records of both kinds is called by https: that record comes first.
  static func urls(_ records: SRVEndpoints) -> [EndpointURL] {
    var seen: Set<String> = []
    return records.endpoints.filter { seen.insert($0.authority).inserted }
      .compactMap { try? EndpointURL(parsing: $0.url) }
  }

  private func keep(_ reason: String) {
    guard reason != queryFailure else { return }
    queryFailure = reason
    log(.warning, "\(source) cannot be used, those known before stay in use: \(reason)")
  }
}
