import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdMVCC
import EtcdMemberServices
import EtcdMirror
import EtcdWire

/// Confirms the permissions of the known clients after each change of the mirrored keys, and every few seconds without one.
///
/// One `AuthStatus` confirms all clients whose user has lost nothing. Each of the others needs a `PermissionFetch`, as all do where
/// members refuse that call. A client that stays unconfirmed while the cluster answers is suspended, so that it does not hold the others back.
final class ClientReview {
  private let host: UnownedReference<MirrorHost>
  private let clients: KnownClients
  private var due: [KnownClient] = []
  private var fetchCount: Int = 0
  private var isAsking: Bool = false
  private var last: (time: Instant, pause: TimeSpan)?
  /// False for Go members, which write each `AuthStatus` to their log, with any names in it.
  private var reportsRestrictions: Bool = true
  /// Go etcd 3.4 lacks that call. 3.5 answers only root, and writes a denial to its log too.
  private var refusedAt: Instant?

  init(_ host: UnownedReference<MirrorHost>, _ clients: KnownClients) {
    self.host = host
    self.clients = clients
  }

  func tick() {
    clients.tick()
    guard let host = host.target, !isAsking, !host.mirror.isClusterAway, !host.isOutOfSpace, isDue(host) else {
      return
    }
    clients.needsReview = false
    last = (host.now, Limits.KnownClients.pause)
    evict(clients.all.values.filter(\.isToken), beyond: Limits.KnownClients.tokens)
    evict(clients.all.values.filter { !$0.isToken && $0.id != .anonymous }, beyond: Limits.KnownClients.users)
    guard clients.all.count > 1 else { return schedule(Array(clients.all.values), host) }
    let stamp: KnownClient.Stamp = clients.stamp
    // Only these were valid before the question.
    let asked: [KnownClient] = Array(clients.all.values)
    let users: Set<Key> = reportsRestrictions ? Set(asked.compactMap(\.name).map { Key($0) }) : []
    let names: [String] =
      [""] + users.sorted().prefix(Limits.Auth.usersPerStatus - 1).map { String(utf8: $0.bytes) }
    let answered: (AuthStatusResponse?, RPCStatus?) -> Void = { [weak self] status, failure in
      self?.isAsking = false
      if failure?.isOutage != true, failure?.code != .resourceExhausted {
        self?.review(asked, status, of: names, stamp)
      }
    }
    isAsking = true
    if let refusedAt, host.now - refusedAt < Limits.KnownClients.lifetime {
      // This shows only that the cluster answers.
      return host.judging.probe(KeyRange([0], []), timeout: Limits.KnownClients.grace) { answered(nil, $0) }
    }
    let deadline: Instant = host.now + Limits.KnownClients.grace
    host.client.call(EtcdRPC.authStatus, AuthStatusRequest(users: names), deadline: deadline) { [weak self] in
      if $0.failure?.status == .permissionDenied { self?.refusedAt = stamp.time }
      answered(try? $0.get(), $0.failure?.status)
    }
  }

  private func isDue(_ host: MirrorHost) -> Bool {
    guard let last else { return true }
    let isUrgent: Bool = host.mirror.options.outageStaleness > .zero && (reportsRestrictions || clients.isOpen)
    let isBehind: Bool = host.mirror.permitted?.revision ?? 0 < host.mirror.store.currentRevision
    let idle: TimeSpan = clients.isOpen ? Limits.KnownClients.exploreInterval : Limits.KnownClients.idleInterval
    let interval: TimeSpan =
      clients.needsReview ? .zero : !isBehind ? idle : isUrgent ? .zero : Limits.KnownClients.slowPause
    return host.now - last.time >= max(interval, last.pause)
  }

  /// Keeps the most recent clients of every user first, so that one user's logins displace nobody else.
  private func evict(_ group: [KnownClient], beyond count: Int) {
    guard group.count > count || group.reduce(0, { $0 + $1.byteCount }) > Limits.KnownClients.bytes else {
      return
    }
    let recent = group.sorted { ($0.activeAt ?? $0.seenAt, $0.id) > ($1.activeAt ?? $1.seenAt, $1.id) }
    let ranked = Dictionary(grouping: recent.indices) { recent[$0].name }.values.flatMap { $0.enumerated() }
    var bytes: Int = 0
    for (place, (rank, index)) in ranked.sorted(by: { ($0.0, $0.1) < ($1.0, $1.1) }).enumerated() {
      bytes += recent[index].byteCount
      guard place >= count || bytes > Limits.KnownClients.bytes else { continue }
      recent[index].grant = nil
      if rank == 0 { clients.suspend(recent[index], because: "the proxy has too many clients") }
      if rank > 0 || place >= count { clients.remove(recent[index], isForGood: true) }
    }
  }

  private func review(
    _ asked: [KnownClient], _ status: AuthStatusResponse?, of names: [String], _ began: KnownClient.Stamp
  ) {
    guard let host = host.target, !host.isClosed, !clients.isOpen else { return }
    guard status?.enabled != false else { return clients.removeAll() }
    let restrictedAt = Dictionary(zip(names.map { Key($0) }, status?.restrictedAt ?? []), uniquingKeysWith: max)
    let asked: [KnownClient] = asked.filter { clients.all[$0.id] === $0 }
    // Members can stop accepting certificate users without a change of users. One fetch shows that for all.
    let sample: KnownClient.ID? = asked.filter { $0.isCertificate && $0.isUsable }.map(\.id).min()
    var stamp: KnownClient.Stamp = began
    stamp.authRevision = status?.authRevision
    clients.authRevision = status?.authRevision
    reportsRestrictions = !restrictedAt.isEmpty
    for client in asked {
      let idle: TimeSpan = stamp.time - max(client.activeAt ?? client.seenAt, client.dueSince ?? client.seenAt)
      if client.expiry ?? .max < host.loop.wallSeconds
        || !client.isUsable && idle > Limits.KnownClients.idleTime
      {
        clients.remove(client, isForGood: true)
      }
      guard let (permissions, old) = client.grant, old.copy.revision <= stamp.copy.revision else { continue }
      let restricted: UInt64? = client.isCertificate ? nil : client.name.flatMap { restrictedAt[Key($0)] }
      if client.id != sample, client.id != .anonymous, let known = old.authRevision,
        let current = stamp.authRevision,
        known <= current, known >= restricted ?? current
      {
        clients.confirm(client, permissions, stamp)
      } else {
        missed(client, at: stamp, isRestricted: restricted != nil)
      }
    }
    schedule(asked, host)
  }

  private func missed(_ client: KnownClient, at stamp: KnownClient.Stamp, isRestricted: Bool) {
    let since: Instant = client.dueSince ?? stamp.time
    let holdsBack: Bool = client.grant?.stamp.copy.revision != stamp.copy.revision
    client.dueSince = since
    guard
      stamp.time - since > (holdsBack ? Limits.KnownClients.grace : Limits.KnownClients.lifetime)
        || isRestricted && !client.canFetch
    else {
      return
    }
    clients.suspend(
      client,
      because: client.canFetch
        ? "members do not confirm its permissions in time"
        : "its permissions cannot be confirmed until it logs in again, because the proxy has restarted")
  }

  // MARK: Fetches

  /// Whether to look for new permissions too.
  private func explores(_ client: KnownClient, at now: Instant) -> Bool {
    guard let explored = client.explored else { return true }
    let isOld: Bool = now - explored.time >= Limits.KnownClients.exploreInterval
    // Most tokens are used only once.
    let isInUse: Bool = client.activeAt ?? explored.time > explored.time
    if client.grant == nil, isOld, isInUse || client.id == .anonymous { return true }
    if let revision = clients.authRevision, client.name != nil { return explored.authRevision != revision }
    return isOld && (client.isToken ? isInUse : client.id != .anonymous)
  }

  private func schedule(_ asked: [KnownClient], _ host: MirrorHost) {
    due = asked.filter { client in
      let isUnconfirmed: Bool = client.grant != nil && (client.dueSince != nil || client.id == .anonymous)
      return client.canFetch && (isUnconfirmed || explores(client, at: host.now))
    }
    due.sort { ($0.dueSince ?? host.now, $0.id) > ($1.dueSince ?? host.now, $1.id) }
    last?.pause = min(
      Limits.KnownClients.pause + Limits.KnownClients.pausePerFetch * Int64(due.count),
      Limits.KnownClients.grace)
    fetchNext()
  }

  private func fetchNext() {
    while fetchCount < Limits.KnownClients.fetches, let host = host.target, !host.isClosed,
      let client = due.popLast()
    {
      guard client.fetch == nil, clients.all[client.id] === client else { continue }
      let stamp: KnownClient.Stamp = clients.stamp
      let fetch = PermissionFetch(
        host.judging, client,
        mirrored: host.mirror.options.coverage.ranges + (client.id == .anonymous ? [.everything] : []))
      client.fetch = fetch
      fetchCount += 1
      fetch.start(explores: explores(client, at: host.now)) { [weak self] result in
        client.fetch = nil
        guard let self, self.host.target != nil else { return }
        fetchCount -= 1
        if clients.all[client.id] === client, result.failure?.isTransient != true {
          if fetch.explores { client.explored = stamp }
          apply(result, to: client, stamp)
        }
        fetchNext()
      }
    }
  }

  private func apply(
    _ result: Result<ReadPermissions, RPCStatus>, to client: KnownClient, _ stamp: KnownClient.Stamp
  ) {
    switch result {
    case .failure(let status) where client.isCertificate && status.code == .failedPrecondition:
      for each in clients.all.values where each.isCertificate { clients.remove(each) }
    case .failure: clients.remove(client)
    case .success(let found) where found.readable.byteCount == 0 && !client.isPassword && !client.isToken:
      clients.remove(client)
    case .success(let found) where found.readable.byteCount > Limits.KnownClients.bytesEach:
      client.grant = nil
      clients.suspend(client, because: "it has too many permissions")
    case .success(let found) where client.isPassword && !found.isComplete:
      client.grant = nil
      clients.suspend(client, because: "the proxy cannot read its roles")
    case .success(let found):
      clients.confirm(client, found, stamp)
      // A new password revokes all tokens. So a token that was valid together with a password, and still is, confirms that too.
      guard client.isToken, found.isComplete, clients.saves.secrets, let name = client.name,
        let user = clients.all[.password(user: Key(name))]
      else { return }
      // A hash that is there already may be that of an earlier password than the login's.
      let isOfLogin: Bool = user.verifier == nil && user.password != nil && client.seenAt == user.seenAt
      if isOfLogin || user.grant.map({ client.seenAt <= $0.stamp.time }) == true {
        clients.confirm(user, found, stamp)
      }
    }
  }
}
