import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdMVCC
import EtcdMirror
import EtcdStateMachine
import EtcdWire

/// The clients that the mirror can serve during an outage.
///
/// Invariant: `Mirror.permitted` is no newer than the stamp of any usable client. So nobody reads a value that was written after their
/// access ended. `ClientReview` advances the stamps.
final class KnownClients {
  /// The kinds of clients that are stored beside the copy.
  var saves: (secrets: Bool, certificates: Bool) = (false, false)
  /// Authentication was off at the last check.
  private(set) var isOpen: Bool = false
  private(set) var all: [KnownClient.ID: KnownClient] = [:]
  var authRevision: UInt64?
  var needsReview: Bool = true
  /// `Mirror.permitted` may be lower than necessary.
  private var isChanged: Bool = true
  private unowned let host: MirrorHost

  init(_ host: MirrorHost) {
    self.host = host
    all[.anonymous] = KnownClient(.anonymous, name: nil, seenAt: host.now)
  }

  subscript(id: KnownClient.ID) -> KnownClient? { all[id].flatMap { $0.isUsable ? $0 : nil } }
  var hasUsable: Bool { all.values.contains(where: \.isUsable) }
  var hasPassword: Bool { saves.secrets && all.values.contains { $0.isPassword && $0.isUsable } }
  var savedUserCount: Int { all.values.count { $0.isUsable && !$0.isToken && isSaved($0) } }
  var unpreparedCount: Int {
    let since: Instant = host.now - Limits.KnownClients.idleTime
    return all.values.count { $0.problem != nil && $0.activeAt ?? since > since }
  }

  var stamp: KnownClient.Stamp {
    let copy = Permitted(revision: host.mirror.store.currentRevision, freshSince: host.confirmedAt)
    return KnownClient.Stamp(time: host.now, copy: copy, authRevision: authRevision)
  }

  static func id(ofToken token: Bytes) -> KnownClient.ID {
    .token(digest: Key(token.withSpan { Digest256.of($0) }))
  }

  private func isSaved(_ client: KnownClient) -> Bool {
    client.id != .anonymous && (client.isCertificate ? saves.certificates : saves.secrets)
  }

  // MARK: Evidence

  /// Notes that a client has used this credential.
  @discardableResult
  func used(_ id: KnownClient.ID, name: @autoclosure () -> String?) -> KnownClient {
    let client: KnownClient = all[id] ?? add(KnownClient(id, name: name(), seenAt: host.now))
    client.activeAt = host.now
    return client
  }

  /// The same for a token that a member has accepted. Invented ones must cost nothing.
  @discardableResult
  func used(token: String, name: String?, _ stamp: KnownClient.Stamp) -> KnownClient {
    let claims: WebToken? = WebToken(token)
    let client: KnownClient = used(Self.id(ofToken: token.bytes), name: name ?? claims?.subject.credential.user)
    client.expiry =
      claims?.expiry ?? host.loop.wallSeconds + Limits.KnownClients.idleTime.nanoseconds / 1_000_000_000
    guard exchange(&client.token, with: token).isEmpty else { return client }
    needsReview = true
    // A new token starts with the permissions of its user, so that a login needs no fetch.
    if client.grant == nil, let name = client.name?.utf8,
      let known = all.values.first(where: { $0.name?.utf8.elementsEqual(name) == true && $0.isUsable }),
      let grant = known.grant, grant.permissions.isComplete
    {
      client.explored = known.explored
      confirm(client, grant.permissions, min(grant.stamp, stamp))
    }
    return client
  }

  /// Replaces any client with the same ID.
  func add(_ client: KnownClient) -> KnownClient {
    all[client.id] = client
    changed(client)
    needsReview = true
    return client
  }

  /// A member has judged a client's read, which the mirror asked about at `stamp`.
  func note(_ verdict: ReadRights.Verdict, on read: ReadRights.Read, _ stamp: KnownClient.Stamp) {
    let id: KnownClient.ID =
      !read.token.isEmpty
      ? Self.id(ofToken: read.token)
      : read.user.isEmpty ? .anonymous : .certificate(user: Key(read.user), id: read.certificateID ?? "")
    let range = KeyRange(read.key, read.rangeEnd)
    let isGranted: Bool = all[id]?.mayRead(range) == true
    if case .refused = verdict, isGranted {
      if id == .anonymous, isOpen { return removeAll() }
      all[id]?.grant?.stamp.authRevision = nil
      needsReview = true
    }
    guard verdict == .allowed || verdict == .refused(.permissionDenied), !isOpen else { return }
    let client: KnownClient =
      read.token.isEmpty
      ? used(id, name: String(utf8: read.user)) : used(token: String(utf8: read.token), name: nil, stamp)
    // A login that reads no keys, such as the doctor's, is no reason to warn.
    if client.isFromLogin, !saves.secrets, let name = client.name {
      let user: KnownClient = used(.password(user: Key(name)), name: name)
      suspend(user, because: "it logs in with a password, which needs --cache-credentials")
    }
    let isTooLong: Bool =
      client.byteCount + read.key.count + read.rangeEnd.count > Limits.KnownClients.bytesEach
    guard verdict == .allowed, !client.mayRead(range), !isTooLong else { return }
    // It may have been granted more than this.
    if client.grant?.permissions.isComplete != false {
      client.explored = nil
      needsReview = true
    }
    client.fetch?.include(range)
    client.grant = (
      ReadPermissions(client.ranges + [range], isComplete: false), min(client.grant?.stamp ?? stamp, stamp)
    )
    changed(client)
  }

  /// Members have served the mirror itself without credentials up to this revision, so authentication was still off.
  func noteOpen(at revision: Int64) {
    guard isOpen, let client = all[.anonymous], revision >= host.mirror.store.currentRevision else { return }
    client.grant?.stamp = stamp
    client.grant?.stamp.copy.revision = revision
    host.mirror.permitted = client.grant?.stamp.copy
  }

  // MARK: Changes

  func confirm(_ client: KnownClient, _ permissions: ReadPermissions, _ stamp: KnownClient.Stamp) {
    // The same keys may have been confirmed again since this question.
    let same: KnownClient.Stamp? =
      client.grant?.permissions.readable == permissions.readable ? client.grant?.stamp : nil
    let stamp: KnownClient.Stamp = max(same ?? stamp, stamp)
    let isNews: Bool =
      !client.isUsable || client.grant?.permissions != permissions
      || client.grant?.stamp.authRevision != stamp.authRevision
    client.grant = (permissions, stamp)
    client.problem = nil
    client.dueSince = nil
    // A late answer would hold all others back.
    if host.now - stamp.time > Limits.KnownClients.grace,
      stamp.copy.revision < host.mirror.permitted?.revision ?? 0
    {
      client.problem = "members are slow to confirm its permissions"
      needsReview = true
    }
    changed(client, isNews: isNews)
  }

  /// The client cannot read during an outage until it is confirmed again.
  func suspend(_ client: KnownClient, because problem: String) {
    guard exchange(&client.problem, with: problem) == nil else { return }
    changed(client)
    guard host.mirror.options.outageStaleness > .zero, client.activeAt != nil || !client.isToken else { return }
    let name: String = client.name.map { "user \(goQuoted($0))" } ?? "a client of an unknown user"
    host.log.paced(by: name)?(.warning, "\(name) cannot use the mirror during an outage: \(problem)")
  }

  /// The credential has been denied, has expired or is evicted.
  func remove(_ client: KnownClient, isForGood: Bool = false) {
    client.grant = nil
    client.problem = nil
    // These would be added again with each call.
    if client.id != .anonymous, !client.isCertificate || isForGood { all[client.id] = nil }
    changed(client)
  }

  /// The cluster has another history, or has enabled or disabled authentication.
  func removeAll() {
    all = [.anonymous: KnownClient(.anonymous, name: nil, seenAt: host.now)]
    authRevision = nil
    needsReview = true
    isChanged = true
    host.mirror.permitted = Permitted(revision: 0, freshSince: nil)
    host.outage.isChanged = true
    guard exchange(&isOpen, with: false) else { return }
    host.noteAuthenticationEnabled()
    host.removeOpenMark()
  }

  func changed(_ client: KnownClient, isNews: Bool = true) {
    isChanged = true
    if isNews, isSaved(client) { host.outage.isChanged = true }
    if client.id == .anonymous, isOpen != (client.grant?.permissions.readable.holdsEverything == true) {
      // While authentication is off, members accept any credential, so nothing that they said about one counts.
      guard !isOpen else { return removeAll() }
      all = [.anonymous: client]
      isOpen = true
      host.outage.storedAt = nil
      host.outage.isChanged = true
    }
    if client.isUsable, let copy = client.grant?.stamp.copy,
      copy.revision < host.mirror.permitted?.revision ?? 0
    {
      host.mirror.permitted = copy
    }
  }

  /// Raises `Mirror.permitted` to the oldest stamp.
  func tick() {
    guard isChanged else { return }
    let oldest: Permitted? = all.values.lazy.filter(\.isUsable).compactMap(\.grant?.stamp.copy).min {
      $0.revision < $1.revision
    }
    host.mirror.permitted = oldest ?? stamp.copy
    isChanged = oldest == nil
  }

  // MARK: The disk

  func json(asOf time: Instant) -> JSONValue {
    .array(
      all.values.filter { $0.isUsable && isSaved($0) }.sorted { $0.id < $1.id }.map { $0.json(asOf: time) })
  }

  /// - Parameter copy: what was permitted to all stored clients.
  func load(_ json: JSONValue?, isOpen: Bool, _ copy: Permitted, at time: Instant) {
    let stamp = KnownClient.Stamp(time: time, copy: copy)
    for client in (json?.array ?? []).compactMap({ KnownClient($0, stamp) }) where isSaved(client) {
      all[client.id] = client
    }
    if isOpen, let anonymous = all[.anonymous] {
      confirm(anonymous, ReadPermissions([KeyRange([0], [0])], isComplete: true), stamp)
    }
    host.mirror.permitted = copy
  }
}
