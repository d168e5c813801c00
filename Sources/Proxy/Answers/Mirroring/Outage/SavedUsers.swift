import EtcdBase
import EtcdInternalClient
import EtcdMVCC
import EtcdMemberServices
import EtcdMirror
import EtcdWire

/// Keeps the records of a proxy's users current while the cluster can be reached.
///
/// Every change of a user or role raises the cluster's auth revision, so one `AuthStatus` call confirms all records. After a change, or where
/// members do not answer that call, each record is fetched again. That needs the user's password, which is kept only in memory.
///
/// A record is usable only if it was confirmed at most `Limits.SavedUsers.lifetime` before the proxy last heard from the cluster. An outage
/// therefore does not age it, but a check that keeps failing does.
final class SavedUsers {
  private final class Entry {
    var record: SavedUser?
    /// The password of the last login, and its hash once that is computed.
    var password: (text: String, hash: Bytes?)?
    var token: String = ""
    var usedAt: Instant
    /// The last fetch that the cluster has answered, with a record or with a refusal.
    var fetched: (time: Instant, authRevision: UInt64?)?
    var isFetching: Bool = false

    init(usedAt: Instant) { self.usedAt = usedAt }
  }

  /// `--cache-credentials`. Otherwise only certificate users have records.
  let savesPasswords: Bool
  private let host: UnownedReference<MirrorHost>
  private let passwords: PasswordPool
  private var entries: [SavedUser.ID: Entry] = [:]
  /// The users to fetch, and the auth revision from before those fetches.
  private var due: (users: [SavedUser.ID], authRevision: UInt64?) = ([], nil)
  private var fetchCount: Int = 0
  private var isReviewing: Bool = false
  /// Nil if the next review is due at once.
  private var nextReview: Instant?
  private var answeredAt: Instant?

  init(_ host: UnownedReference<MirrorHost>, _ passwords: PasswordPool, savesPasswords: Bool) {
    self.savesPasswords = savesPasswords
    self.host = host
    self.passwords = passwords
  }

  // MARK: Records

  subscript(id: SavedUser.ID) -> SavedUser? { entries[id]?.record.flatMap { isUsable($0) ? $0 : nil } }
  var usableCount: Int { entries.values.count { $0.record.map(isUsable) == true } }
  var hasUsable: Bool { entries.values.contains { $0.record.map(isUsable) == true } }

  private func isUsable(_ record: SavedUser) -> Bool {
    guard let copy = host.target?.confirmedAt else { return false }
    return max(copy, answeredAt ?? copy) - record.confirmedAt <= Limits.SavedUsers.lifetime
  }

  /// A client has used the proxy with this certificate, or a member has accepted this password.
  func note(_ id: SavedUser.ID, password: String?) {
    guard let now = host.target?.now else { return }
    if let known = entries[id], known.password?.text.bytes == password?.bytes {
      known.usedAt = now
      return
    }
    let entry = Entry(usedAt: now)
    entry.record = entries[id]?.record
    entry.password = password.map { ($0, nil) }
    entries[id] = entry
    // Names that are no users must not displace those that are.
    evict(entries.filter { $0.value.record == nil }, bytes: { _ in 0 })
    reviewSoon()
    guard let password else { return }
    passwords.begin(.hash(password: password, cost: Limits.SavedUsers.hashCost)) { [weak self] outcome in
      guard let self, entries[id] === entry else { return }
      guard case .hashed(.success(let hash)) = outcome else {
        return remove(id, "its password cannot be hashed")
      }
      entry.password?.hash = hash
      reviewSoon()
    }
  }

  func removeAll() {
    if !entries.isEmpty { host.target?.storeSoon() }
    entries = [:]
  }

  private func remove(_ id: SavedUser.ID, _ reason: String) {
    if entries.removeValue(forKey: id)?.record != nil { host.target?.storeSoon() }
    logLoss(of: id, reason)
  }

  private func logLoss(of id: SavedUser.ID, _ reason: String) {
    host.target?.log.paced(by: id.text)?(
      .info, "user \(goQuoted(id.text)) cannot use the mirror during an outage: \(reason)")
  }

  /// Removes those that were used least recently, until the others are within the limits.
  private func evict(_ candidates: [SavedUser.ID: Entry], bytes: (Entry) -> Int) {
    var byteCount: Int = 0
    for (place, (id, entry)) in candidates.sorted(by: { ($0.value.usedAt, $0.key) > ($1.value.usedAt, $1.key) })
      .enumerated()
    {
      byteCount += bytes(entry)
      guard place >= Limits.SavedUsers.count || byteCount > Limits.SavedUsers.bytes else { continue }
      remove(id, "the proxy has too many users")
    }
  }

  // MARK: Reviews

  func reviewSoon() { nextReview = nil }

  func tick() {
    guard let host = host.target else { return }
    // The records are unusable from the first confirmation after an outage until their own.
    if host.mirror.isClusterAway { return reviewSoon() }
    guard !entries.isEmpty, !isReviewing, host.now >= nextReview ?? host.now else { return }
    let began: Instant = host.now
    isReviewing = true
    nextReview = began + Limits.SavedUsers.reviewInterval
    host.client.call(EtcdRPC.authStatus, AuthStatusRequest(), deadline: began + Limits.SavedUsers.callTime) {
      [weak self] result in
      self?.isReviewing = false
      switch result {
      case .success(let status) where !status.enabled: self?.removeAll()
      case .success(let status): self?.review(authRevision: status.authRevision, asOf: began)
      // Go etcd 3.4 lacks the call, and 3.5 answers only root.
      case .failure(let failure): if !failure.status.isOutage { self?.review(authRevision: nil, asOf: began) }
      }
    }
  }

  private func review(authRevision: UInt64?, asOf time: Instant) {
    answeredAt = time
    due = ([], authRevision)
    for (id, entry) in entries.sorted(by: { $0.key < $1.key }) {
      let isCurrent: Bool = authRevision != nil && entry.record?.authRevision == authRevision
      if isCurrent { entry.record?.confirmedAt = time }
      // The disk must lose an expired record too.
      if entry.record != nil, self[id] == nil { host.target?.storeSoon() }
      if id.hasPassword, entry.password == nil {
        guard !isCurrent, authRevision != nil || self[id] == nil else { continue }
        remove(id, "it has not logged in since the proxy started, so its record cannot be confirmed")
      } else if needsFetch(entry, isCurrent: isCurrent, at: time),
        !id.hasPassword || entry.password?.hash != nil
      {
        due.users.append(id)
      }
    }
    fetchNext()
  }

  private func needsFetch(_ entry: Entry, isCurrent: Bool, at time: Instant) -> Bool {
    guard let last = entry.fetched else { return true }
    return !isCurrent
      && (last.authRevision != due.authRevision || time - last.time >= Limits.SavedUsers.fetchInterval)
  }

  private func fetchNext() {
    while fetchCount < Limits.SavedUsers.fetches, let host = host.target, let id = due.users.popLast() {
      guard let entry = entries[id], !entry.isFetching else { continue }
      let began = host.now
      let authRevision = due.authRevision
      let fetch = PermissionFetch(
        host.judging, user: id, password: entry.password?.text, token: entry.token,
        mirrored: host.mirror.options.coverage.ranges)
      entry.isFetching = true
      fetchCount += 1
      fetch.start { [weak self] result in
        guard let self else { return }
        entry.isFetching = false
        entry.token = fetch.token
        fetchCount -= 1
        let record = result.map {
          SavedUser(
            id: id, hash: entry.password?.hash ?? [], readable: $0, authRevision: authRevision,
            confirmedAt: began)
        }
        if entries[id] === entry, apply(record, to: entry, id) { entry.fetched = (began, authRevision) }
        fetchNext()
      }
    }
  }

  /// Returns false if the fetch has shown nothing, and is repeated with the next review.
  private func apply(_ result: Result<SavedUser, RPCStatus>, to entry: Entry, _ id: SavedUser.ID) -> Bool {
    switch result {
    case .failure(let status)
    where status.isOutage || [.invalidAuthToken, .authOldRevision, .tooManyRequests].contains(status):
      return false
    case .failure(.authFailed): remove(id, "its password has changed, or it was deleted")
    case .failure(let status):
      entry.record = nil
      logLoss(of: id, status.message)
    case .success(let record) where record.byteCount > Limits.SavedUsers.bytesEach:
      entry.record = nil
      logLoss(of: id, "it has too many permissions")
    case .success(let record):
      let isNew: Bool = entry.record?.readable != record.readable
      entry.record = record
      if isNew { evict(entries.filter { $0.value.record != nil }) { $0.record?.byteCount ?? 0 } }
    }
    host.target?.storeSoon()
    return true
  }

  // MARK: The disk

  func json(asOf time: Instant) -> JSONValue {
    .array(entries.keys.sorted().compactMap { self[$0]?.json(asOf: time) })
  }

  func load(_ json: JSONValue, asOf time: Instant) {
    for record in (json.array ?? []).compactMap({ SavedUser($0, asOf: time) }) {
      guard savesPasswords || !record.id.hasPassword else {
        host.target?.storeSoon()
        continue
      }
      entries[record.id] = Entry(usedAt: record.confirmedAt)
      entries[record.id]?.record = record
    }
  }
}
