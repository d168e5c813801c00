import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDiscovery
import EtcdEvent
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdMonitoring
import EtcdPlatform
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// Carries out a `Survey`: resolves the name, polls `/join` at each address, and serves that endpoint to the others.
final class Surveyor {
  static let path: String = WaitingPages.joinPath
  private static let signatureField: String = "x-join-signature"
  private static let rejection: String =
    "its --join name, --join-secret-file or --initial-cluster-token differs"

  var survey: Survey
  /// The part of this process's presence that never changes.
  let base: Presence
  private let name: String?
  private let credentials: JoinCredentials
  let dialer: PeerCall.Dialer
  private let lookups: Mailbox<SRVEndpoints> = Mailbox()
  private let watcher: SRVWatcher
  private var fetches: [String: PeerFetch] = [:]

  init(_ settings: Settings, _ target: JoinTarget, _ dialer: PeerCall.Dialer, hasData: Bool) throws {
    credentials = try JoinCredentials(settings)
    base = Presence(settings)
    name = target.dnsName
    let isURLList = if case .urls = target { true } else { false }
    survey = Survey(base, isURLList: isURLList, now: dialer.loop.clock)
    self.dialer = dialer
    let lookup = JoinLookup(
      target, proxy: settings.discovery.proxy,
      registration: .init(name: settings.name, urls: settings.advertisePeerURLs, hasData: hasData))
    watcher = SRVWatcher(look: { .success(lookup.run(&$0)) }) { [lookups] in
      if case .success(let found) = $0 { lookups.post(found) }
    }
  }

  /// Sends the requests that are due.
  ///
  /// - Parameter known: addresses to ask even if the name does not list them.
  func poll(as own: Presence, known: [String]) {
    survey.own = own
    let now = dialer.loop.clock
    for found in lookups.takeAll() {
      survey.resolved(found.endpoints.map(\.url), failure: found.partialFailure, now: now)
    }
    survey.mention(known, now: now)
    for address in survey.takeDue(now: now) { ask(address, as: own.id) }
  }

  func stop() { for fetch in exchange(&fetches, with: [:]).values { fetch.cancel() } }

  private func ask(_ address: String, as id: MemberID) {
    guard let url = try? EndpointURL(parsing: address), !url.scheme.isUnix,
      url.scheme.isSecure ? dialer.tls != nil || dialer.gate != nil : !credentials.requiresTLS
    else {
      return survey.received(
        .foreign("the URL does not fit this member's peer TLS settings"), from: address, now: dialer.loop.now)
    }
    let body = JSONValue([
      "id": id.json, "peerURLs": survey.returnAddresses(for: address).json,
      "nonce": .string(hex(secureRandomBytes(16))),
    ]).serialized()
    let request = Request(
      "PUT", Self.path, authority: url.authority, scheme: url.scheme.rawValue,
      headers: HeaderList(Self.signatureField, values: credentials.signatures(of: body)), body: .bytes(body))
    fetches[address] = PeerFetch(
      dialer, url, request, timeout: Limits.Join.replyTimeout, limit: Limits.Join.presenceBytes,
      reusesConnection: true
    ) { [unowned self] result in
      withExtendedLifetime(fetches.removeValue(forKey: address)) {
        let isFrozen = if case .failure(let failure) = result { failure.isFrozen } else { false }
        survey.received(reply(result, to: body), from: address, isFrozen: isFrozen, now: dialer.loop.now)
      }
    }
  }

  private func reply(_ result: Result<PeerFetch.Reply, PeerFetchFailure>, to request: Bytes) -> Survey.Reply {
    if case .failure(let failure) = result, failure.hasOtherSecret { return .rejected(Self.rejection) }
    switch result.outcome {
    case .noAnswer(let reason):
      return (try? result.get().headers[WaitingPages.busyField]) == nil ? .silent(reason) : .busy
    case .refused(status: 403, let reason): return .rejected(ClusterEvent.printable(reason))
    case .notUnderstood: return .foreign("it runs without --join, or this is not its peer port")
    case .refused(_, let reason): return .foreign(ClusterEvent.printable(reason))
    case .answered(let body):
      let signatures = (try? result.get().headers.values(Self.signatureField)) ?? []
      guard credentials.verifies(signatures, of: body, replyingTo: request),
        let json = try? JSONValue(parsing: body)
      else { return .foreign("its reply has no valid signature") }
      return Survey.Reply(presence: json)
    }
  }

  /// - Parameter presence: what to tell the process with this ID; nil while this one is changing its stage.
  func route(_ presence: @escaping (_ asker: MemberID) -> Presence?) -> Route {
    Route(
      method: .put,
      answer: .form(limit: Limits.Page.bodyBytes) { [unowned self] request, body in
        let exchange = request.exchange
        guard credentials.verifies(exchange.headers.values(Self.signatureField), of: body),
          let json = try? JSONValue(parsing: body)
        else {
          return PlainText.reply(
            exchange, 403, Self.rejection + "\n")
        }
        survey.heard(from: json["peerURLs"]?.strings ?? [], now: dialer.loop.now)
        guard var own = presence(json["id"].flatMap { MemberID(json: $0) } ?? .none) else {
          return WaitingPages.replyBusy(exchange)
        }
        survey.share(in: &own, now: dialer.loop.now)
        let reply = own.json.serialized()
        var headers = HeaderList(
          Self.signatureField, values: credentials.signatures(of: reply, replyingTo: body))
        headers.add("content-type", "application/json")
        exchange.respond(200, headers, body: reply)
      })
  }
}

/// Processes that bootstrap, join or have moved are in no member list yet. The survey has their addresses from the name, or from a peer.
extension Surveyor: PeerHosts {
  func recognizes(_ certificate: PeerCertificate) -> Bool {
    if let name, certificate.isGood(for: name) { return true }
    return survey.addresses.contains { (try? EndpointURL(parsing: $0)).map(certificate.covers) == true }
  }

  /// A request that is signed with the secret adds its sender's addresses to the survey. Without a secret, anyone can sign.
  func admitsStranger(_ exchange: Exchange) -> Bool { !credentials.requiresTLS && exchange.path == Self.path }
}
