import EtcdBase
import EtcdDiscovery
import EtcdEvent
import EtcdProxyHistory
import EtcdSettings
import EtcdTLS
import EtcdTransport

/// The stage of an `EndpointSource` that turns peer URLs into endpoints, by reading the member list of the proxy's history from them.
final class MemberListSource {
  /// Called after each attempt, with the endpoints to use. A failure leaves them as they are.
  var onAttempt: ([MemberEndpoint]) -> Void = { _ in }
  private let members: UpstreamMembers
  private var source: ClusterSource
  private var schedule: MemberListSchedule {
    didSet { schedule.due.map { timer.once(after: max(.milliseconds(1), $0 - members.now)) } ?? timer.cancel() }
  }
  private lazy var timer: Timer = Timer(members.loop) { [unowned self] in read() }
  /// The peers in `proxy/cluster` at the start, and those that DNS has listed last. They can only lead back to the same cluster.
  private var remembered: (file: [EndpointURL], dns: [EndpointURL])
  /// The peer URLs in the file.
  private var saved: [EndpointURL]?
  /// Nil without `--join`.
  private var scope: JoinScope?
  private var survey: PeerSurvey?
  /// Holds the idle connections between two surveys.
  private var dialer: PeerCall.Dialer?
  /// Grows while all peers reject the proxy's certificate, or it rejects theirs.
  private var rejections: (backoff: Backoff, files: TLSFileWatch)
  /// Nil before the first attempt.
  private var endpoints: [MemberEndpoint]?
  /// What the log has said last.
  private var logged: (cluster: UInt64?, failure: String?, warning: String?)

  /// - Parameter endpoints: in use until the first list is read.
  init(
    _ members: UpstreamMembers, _ source: ClusterSource, _ initial: InitialPeers,
    endpoints: [MemberEndpoint]? = nil
  ) {
    self.endpoints = endpoints
    (self.members, self.source, remembered) = (members, source, (initial.shared ?? [], []))
    schedule = MemberListSchedule(peers: initial.urls, interval: source.refreshInterval)
    saved = initial.shared.map { $0 == initial.urls ? $0 : [] }
    scope = source.joinTarget.map { JoinScope(isDNSName: $0.dnsName != nil) }
    rejections = (Backoff(), TLSFileWatch(members.settings.peerTLS))
    history.choice.configured = Set(initial.configured)
    history.choice.replace(.peers, by: initial.urls)
    updateFallback()
  }

  var hasPeers: Bool { !schedule.peers.isEmpty }
  private var history: UpstreamHistory { members.history }
  private var log: Log { members.log.log }

  func close() {
    timer.cancel()
    survey.take()?.cancel()
    dialer.take()?.idle.close()
  }

  // MARK: Events

  func reconfigure(_ new: ClusterSource) {
    let hasMoved: Bool = exchange(&source, with: new).digest != new.digest
    (dialer, rejections.backoff) = (nil, Backoff())
    schedule.reconfigure(interval: new.refreshInterval, at: members.now)
    guard hasMoved, !new.isDefault, !new.peers.isEmpty else { return }
    history.reconfigure(new, new.peers)
    updateFallback()
    // The next list is saved even if it is the same.
    saved = []
    read()
  }

  func doubt(isUrgent: Bool) { isUrgent ? schedule.read(by: members.now) : schedule.readSoon(at: members.now) }

  /// DNS lists other peers.
  func remember(_ peers: [EndpointURL]) {
    if case .token? = source.query { return }
    remembered.dns = peers
    history.choice.replace(.dns, by: peers)
  }

  /// Keeps the configured sites of the history equal to the current answer for the name or token in the flags.
  func answered(_ peers: [EndpointURL], named: Set<EndpointURL>?, isGuess: Bool) {
    history.choice.configured = Set(peers)
    if case .token? = source.query { history.saved?.note(tokenPeers: peers) }
    if let former = scope {
      scope?.named = named
      scope?.isGuess = isGuess
      if former.named != named { doubt(isUrgent: false) }
      // Addresses of pods change hands within seconds, so a cluster counts only if a later lookup still lists its address.
      history.vouch(for: Set(history.choice.identitiesAtConfiguredSites))
    }
    updateFallback()
  }

  private func updateFallback() {
    let peers: Set<EndpointURL> = (history.choice.configured ?? []).union(remembered.file + remembered.dns)
    schedule.replaceFallback(by: peers.sorted(), at: members.now)
  }

  // MARK: Reading the list

  /// Asks the known peers, and then the configured ones. Abandons a read that is under way.
  func read() {
    if rejections.backoff.isPausing(at: members.now), !rejections.files.takeChange() {
      return schedule.failed(at: members.now)
    }
    schedule.began()
    ask(schedule.peers) { [unowned self] reason in
      let others: [EndpointURL] = schedule.fallbackPeers.filter { !schedule.peers.contains($0) }
      // With `--join`, the first survey has included the named peers.
      guard !others.isEmpty, scope == nil || history.choice.configured?.isSuperset(of: others) != true else {
        return fail(reason)
      }
      ask(others) { [unowned self] in fail("\(reason); nor of the configured peers: \($0)") }
    }
  }

  private func ask(_ wanted: [EndpointURL], otherwise: @escaping (String) -> Void) {
    survey?.cancel()
    let known: [EndpointURL] = surveyed(for: wanted)
    let peers: [EndpointURL] = known.filter { $0.scheme.isSecure || !source.ignoresPlainPeers }
    if peers.isEmpty, !known.isEmpty {
      return otherwise(
        "the proxy has --peer-* settings for TLS, but none of the peer URLs \(known.bracketed) uses TLS")
    }
    let context: TLSContext?
    do { context = peers.contains(where: \.scheme.isSecure) ? try members.tls.context(.peers) : nil } catch {
      return otherwise("\(error)")
    }
    let dialer: PeerCall.Dialer =
      dialer.flatMap { $0.tls === context ? $0 : nil }
      ?? PeerCall.Dialer(
        loop: members.loop, resolver: members.resolver, tls: context, dialTimeout: members.settings.dialTimeout)
    dialer.idle.idleTime = Limits.HTTPProxy.idleTime
    self.dialer = dialer
    let isUsable: (ClusterIdentity) -> Bool = { [history] in
      history.choice.doubt == .replaced || history.decision.followed?.conflicts(with: $0) != true
    }
    survey = PeerSurvey(
      peers, dialer, members.tls, loop: members.loop, dialed: source.dialed, isUsable: isUsable
    ) {
      [unowned self] results in
      switch choose(from: scope?.screen(results) ?? results) {
      case .success(let list):
        warnIfUnconfirmed()
        // The other peers are not asked while the known ones answer.
        for peer in schedule.fallbackPeers where !peers.contains(peer) {
          history.choice.report(answers: false, at: peer)
        }
        install(list, otherwise: otherwise)
      case .failure(let failure):
        if !peers.isEmpty, survey?.rejectedCount == peers.count {
          rejections.backoff.failed(at: members.now, isRefusal: true)
        }
        otherwise(failure.description)
      }
    }
  }

  /// Adds the peers that the choice of a history depends on.
  private func surveyed(for peers: [EndpointURL]) -> [EndpointURL] {
    let choice: HistoryChoice<EndpointURL> = history.choice
    let configured: Set<EndpointURL> = choice.configured ?? []
    if choice.doubt == .replaced { return configured.sorted() }
    // `JoinScope` compares the replies of the named peers with those of the others.
    if scope != nil { return configured.union(peers + schedule.peers).union(choice.sites(in: .peers)).sorted() }
    guard peers == schedule.peers else { return peers }
    let asksConfigured: Bool = choice.doubt != nil || endpoints == nil
    return peers + choice.sites(in: .peers).union(asksConfigured ? configured : []).subtracting(peers).sorted()
  }

  /// The first list from a member of the proxy's history. The answers may change which history that is.
  private func choose(from results: PeerSurvey.Results) -> Result<MemberList, ProxyFailure> {
    for (peer, result) in results {
      guard case .success(let answer) = result else {
        history.choice.report(answers: false, at: peer)
        continue
      }
      history.choice.report(answer.identity, at: peer)
      history.choice.report(isVoter: !answer.list.nonVoterPeers.contains(peer), at: peer)
    }
    history.review()
    var reasons: [String] = []
    for (peer, result) in results {
      switch result.map({ ($0.list, history.verdict(on: $0.identity)) }) {
      case .success((let list, .admit)): return .success(list)
      case .success((_, .wait)): reasons.append("\(peer.text): the proxy has not chosen a history yet")
      case .success((_, .refuse(let reason))): reasons.append("\(peer.text): \(reason)")
      case .failure(let failure): reasons.append("\(peer.text): \(failure)")
      }
    }
    return .failure(ProxyFailure(reasons.isEmpty ? "no peer URL is known" : reasons.joined(separator: "; ")))
  }

  private func install(_ list: MemberList, otherwise: (String) -> Void) {
    let advertised: [EndpointURL] = list.clientURLs(besides: source.ownURLs)
    guard !advertised.isEmpty, !list.peerURLs.isEmpty else {
      return otherwise("no member of the list has a client URL yet")
    }
    let urls: [EndpointURL] = usable(advertised)
    guard !urls.isEmpty else {
      return otherwise(
        "the proxy has TLS settings for the members, but none of \(advertised.bracketed) uses TLS")
    }
    if logged.failure.take() != nil { log(.info, "proxy: the list of members can be read again") }
    switch exchange(&logged.cluster, with: list.clusterID) {
    case nil: members.log.listed(urls)
    case list.clusterID: break
    case let former?:
      log(
        .warning,
        "proxy: the peers now belong to cluster \(String(list.clusterID, radix: 16)), and to \(String(former, radix: 16)) before"
      )
    }
    source.clientGate?.requiresTLS = list.requiresTLS
    save(list.peerURLs)
    rejections.backoff.reset()
    schedule.succeeded(peers: list.peerURLs, unpublished: list.unpublishedCount, at: members.now)
    history.choice.vacancy = nil
    history.choice.replace(.peers, by: list.peerURLs)
    // Until the other peers answer, the proxy may be serving the wrong cluster.
    if !history.isSettled || history.choice.doubt != nil && history.choice.configured?.isEmpty == false {
      schedule.read(
        by: members.now + max(members.settings.timings.failureWait, Limits.HTTPProxy.memberListRetryInterval))
    }
    publish(urls.map { MemberEndpoint(url: $0, name: list.names[$0] ?? "", role: list.roles[$0]) })
  }

  private func usable(_ urls: [EndpointURL]) -> [EndpointURL] {
    guard source.ignoresPlainRecords else { return urls }
    let secure: [EndpointURL] = urls.filter(\.scheme.isSecure)
    guard source.toleratesPlainMembers else { return secure }
    // Without a CA, the files are unlikely to be meant for the members.
    return secure.isEmpty || members.settings.endpointTLS.trustedCAFile.isEmpty ? urls : secure
  }

  /// While the proxy may yet return to another history, a list does not replace a saved one.
  private func save(_ peers: [EndpointURL]) {
    guard source.savesPeers, let state = history.saved, peers != saved, history.isSettled || saved == nil else {
      return
    }
    saved = peers
    state.save(peers)
    guard peers != schedule.peers else { return }
    log(
      .notice, "proxy: updated peer urls in cluster file from \(schedule.peers.bracketed) to \(peers.bracketed)"
    )
  }

  private func fail(_ reason: String) {
    schedule.failed(at: members.now)
    if exchange(&logged.failure, with: reason) != reason {
      members.log.couldNotList(reason, hasEndpoints: !members.pools.isEmpty)
    }
    // The endpoints outlive a failed survey, but not their place in the answer for `--join`.
    let kept: [MemberEndpoint] = (endpoints ?? []).filter { scope?.admits(client: $0.url) != false }
    if kept.isEmpty, endpoints?.isEmpty == false { history.choice.vacancy = JoinScope.vacancy }
    publish(kept)
  }

  private func publish(_ found: [MemberEndpoint]) {
    // The roles are not repeated after a failure, because the probes know them better by then.
    endpoints = found.map { MemberEndpoint(url: $0.url, name: $0.name) }
    onAttempt(found)
  }

  /// Warns once if the configured peers do not confirm the cluster that the proxy serves.
  private func warnIfUnconfirmed() {
    let found: [ClusterIdentity] = history.choice.identitiesAtConfiguredSites
    guard let followed = history.choice.followed, history.choice.doubt != nil || !found.isEmpty,
      found.allSatisfy(followed.conflicts), !source.isDefault, let file = source.clusterFile
    else { return }
    let reason: String =
      found.first.map { "the configured peers belong to \($0.name)" } ?? "no configured peer answers"
    guard exchange(&logged.warning, with: reason) != reason else { return }
    log(
      .warning,
      "proxy: serving \(followed.name) at remembered addresses, although \(reason). If that is the wrong cluster, remove "
        + "\(goQuoted(file.path)) and restart the proxy")
  }
}
