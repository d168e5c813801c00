import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdUpstream
import EtcdWire

/// The open requests below `/kv/`. Beginning their reads, waking them and responding to them is one job of deferred work.
///
/// `RouteTable` must not list that path: a proxy that does not serve it would forward it to another proxy without its namespace.
final class KeyReads: ProxyState {
  let link: ClusterLink
  let passwords: PasswordTokens
  private var open: [KeyRead] = []
  private var isDraining: Bool = false
  let pages: RecentPages
  private(set) lazy var queue: ReadQueue = ReadQueue(link.loop) { [weak self] in self?.job.wake() }
  private let hasTenants: Bool
  /// The reads that have not begun, and the watches with the earliest start, by `KeyRead.sharingKey`.
  private var joinableReads: [Key: SharedRead] = [:]
  private var joinableWaits: [Key: SharedWait] = [:]
  /// Calls with steps to take.
  private var waking: ArraySlice<SharedCall> = []
  private var delivering: ArraySlice<SharedCall> = []
  private lazy var job: DeferredWork = DeferredWork(link.loop) { [weak self] in self?.step() ?? false }

  /// Whoever can write a value must not be able to run a script in the console's origin.
  private static let protections: HeaderList = [
    "cache-control": "private, no-store", "x-content-type-options": "nosniff",
    "content-security-policy": "default-src 'none'; sandbox", "cross-origin-resource-policy": "same-origin",
  ]

  init(_ link: ClusterLink, hasTenants: Bool) {
    self.link = link
    self.hasTenants = hasTenants
    pages = RecentPages(link)
    passwords = PasswordTokens(link)
  }

  func begin(_ exchange: Exchange, _ pipeline: RequestPipeline) {
    exchange.replyFields.append(Self.protections)
    do throws(RPCStatus) {
      let query = try KeyQuery(exchange.target)
      if let budget = exchange.connection?.context.budget { queue.budget = budget }
      let holder: ForwardedUser? =
        hasTenants || link.members.tls.forwardsIdentity ? ForwardedUser(holderOf: exchange) : nil
      let key: Key = Self.sharingKey(
        query, exchange.headers, holder: holder.map { ($0.name, $0.certificateID) })
      let read = KeyRead(query, InnerCalls(exchange, pipeline), sharingKey: key, self)
      open.add(read)
      read.start(mayWait: !isDraining)
    } catch { exchange.failKeyRead(error) }
  }

  func remove(_ read: KeyRead) { open.remove(read) }

  // MARK: Sharing

  /// Holds everything that decides a request's user, its namespace and its result.
  ///
  /// - Parameter holder: the user in the client's certificate, if the proxy acts on it.
  static func sharingKey(_ query: KeyQuery, _ headers: HeaderList, holder: (name: String, id: String?)?) -> Key
  {
    var key: Bytes = query.name
    func append(_ part: ByteSpan) {
      key += "\(part.count) ".utf8
      key.append(contentsOf: part)
    }
    for part in [holder?.name, holder?.id] { (part.map { "+" + $0 } ?? "").withSpan(append) }
    for index in 0..<headers.count where headers.withName(at: index, affectsCalls) {
      headers.withName(at: index, append)
      headers.withValue(at: index, append)
    }
    return Key(key)
  }

  private static func affectsCalls(_ name: ByteSpan) -> Bool {
    HeaderList.isCallerField(name) || name.starts(with: "grpc-") || name.starts(with: "etcd-")
      || name.equals("hasleader") || name.equals("client-api-version") || name.equals("via")
  }

  func joinRead(_ request: KeyRead) {
    if let key = request.sharingKey, let read = joinableReads[key] { return read.add(request) }
    let read = SharedRead(request.sharingKey, self)
    read.expectedBytes = request.expectedBytes
    read.add(request)
    if let key = read.key { joinableReads[key] = read }
    queue.add(read)
  }

  func joinWait(_ request: KeyRead) {
    // Each wait of a tenant counts against its `max-watches`.
    let key: Key? = hasTenants ? nil : request.sharingKey
    if let key, let wait = joinableWaits[key], wait.admits(startRevision: request.startRevision) {
      if let head = wait.head { request.calls.countShared(head) }
      return wait.add(request)
    }
    let wait = SharedWait(key, for: request, self)
    if let key { joinableWaits[key] = wait }
    wait.begin()
  }

  func forget(_ wait: SharedWait) {
    if let key = wait.key, joinableWaits[key] === wait { joinableWaits[key] = nil }
  }

  // MARK: Deferred work

  func wake(_ wait: SharedWait) {
    waking.append(wait)
    job.wake()
  }

  func deliver(_ read: SharedRead) {
    delivering.append(read)
    job.wake()
  }

  private func step() -> Bool {
    let didDeliver: Bool = step(\.delivering)
    // No read begins while requests are being woken, so that all of them join the same one.
    return step(\.waking) || beginRead() || didDeliver
  }

  /// The calls take their steps in rotation. Returns false if there is none.
  private func step(_ calls: ReferenceWritableKeyPath<KeyReads, ArraySlice<SharedCall>>) -> Bool {
    guard let call = self[keyPath: calls].popFirst() else { return false }
    if call.step() { self[keyPath: calls].append(call) }
    if self[keyPath: calls].isEmpty { self[keyPath: calls] = [] }
    return true
  }

  private func beginRead() -> Bool {
    guard let read = queue.next() else { return false }
    // A request that arrives from now on may know of a write that this read will miss.
    if let key = read.key, joinableReads[key] === read { joinableReads[key] = nil }
    if read.requests.isEmpty { queue.release(read) } else { read.begin() }
    return true
  }

  // MARK: State

  func dropState(_ reason: StateLoss) {
    if reason == .permissionsChanged || reason == .historyChanged { passwords.forgetWrongPasswords() }
    guard reason == .historyChanged else { return }
    passwords.removeAll()
    joinableWaits = [:]
    for read in open { read.wake() }
  }

  /// Waits end as if their time were over, so that a restart shows their clients no error.
  func drain(_ done: @escaping () -> Void) {
    isDraining = true
    for read in open { read.stopWaiting() }
    done()
  }
}

extension Exchange {
  /// Sends an error of the JSON API, with the status that a plain HTTP client can act on.
  func failKeyRead(_ error: RPCStatus) {
    let needsLogin = [.userEmpty, .authFailed, .invalidAuthToken, .authOldRevision].contains(error)
    var fields: HeaderList = ["content-type": "application/json"]
    if needsLogin { fields.add("www-authenticate", "Basic realm=\"etcd\", charset=\"UTF-8\"") }
    respond(
      needsLogin ? 401 : error.code == .outOfRange ? 410 : error.code.httpStatus, fields,
      body: error.gatewayBody + [0x0A])
  }
}
