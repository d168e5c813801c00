import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdSharing
import EtcdUpstream
import EtcdWire

/// `--experimental-leasing-prefix`: the proxy owns keys, and answers linearizable reads of them without a member. Other proxies and clients
/// with the same prefix own other keys. As etcd 3.4: clientv3/leasing.
///
/// `LeasingTable` decides, the hub carries it out.
final class LeasingHub {
  let link: ClusterLink
  private let shared: SharedWatches
  private let cache: CachedReads
  private let authentication: AuthenticationMonitor
  let keys: LeasingKeys
  private(set) var table: LeasingTable
  private(set) lazy var session = LeasingSession(link, authentication) { [weak self] lease in
    guard let self else { return }
    if let lease { table.begin(session: lease) } else { sessionEnded() }
  }
  private lazy var watches = LeasingWatches(shared, self)
  /// Keys whose leasing keys are still to be deleted.
  private var returning: [(key: Key, born: Int64)] = []
  private var isReturning = false
  /// Operations in one transaction. Halved when members refuse that many.
  private(set) var batch = Limits.Leasing.keysPerTxn
  private var returnTimer: Timer?
  /// Writes that wait until other owners have given keys back.
  private var waits: [Key: [LeasingWait]] = [:]
  private var writers = 0
  /// The header of replies that no member made.
  private var header = ResponseHeader()

  init(
    _ link: ClusterLink, _ keys: LeasingKeys, _ shared: SharedWatches, _ cache: CachedReads,
    _ authentication: AuthenticationMonitor
  ) {
    (self.link, self.keys, self.shared) = (link, keys, shared)
    (self.cache, self.authentication) = (cache, authentication)
    table = LeasingTable(keys)
  }

  func start() { watches.follow() }

  /// Gives every key back. Calls `done` once.
  func leave(_ done: @escaping () -> Void) {
    watches.stop()
    session.leave(done)
  }

  private func sessionEnded() {
    returning = []
    returnTimer = nil
    perform(table.end())
  }

  // MARK: Reads

  /// Owned keys outlast an outage, but members that answer again may have been restored.
  private var mayAnswer: Bool {
    session.isValid && !authentication.refusesAnonymous
      && !(shared.isVerifying && link.members.hasConnected)
  }

  /// Calls `done` with the reply, or with nil if a member must answer.
  func read(_ request: RangeRequest, _ done: @escaping (RangeResponse?) -> Void) {
    let key = Key(request.key)
    guard mayAnswer, request.isForOwner else { return done(nil) }
    // Serializable reads are cheap elsewhere, so the proxy acquires no key for one.
    if request.serializable, table.content(of: key) == nil { return done(nil) }
    let (read, effects) = table.read(key, at: link.loop.now)
    perform(effects)
    switch read {
    case .reply(let pair, let asOf): done(request.reply(pair, header(from: asOf)))
    case .pass: done(nil)
    case .acquire: acquire(key) { done($0.map { request.reply($0.pair, $0.header) }) }
    case .fetch(let born): fetch(key, born: born) { done($0.map { request.reply($0.pair, $0.header) }) }
    }
  }

  /// The reply to a transaction that reads only keys that the proxy owns; nil for others.
  func read(_ request: TxnRequest) -> TxnResponse? {
    guard mayAnswer else { return nil }
    let reply = request.reply(header(from: 0)) { table.content(of: $0) }
    if reply != nil { table.countHit() }
    return reply
  }

  /// An owned key is known at every revision up to now. So the header may carry the newest revision that any client has seen.
  private func header(from revision: Int64) -> ResponseHeader {
    var header = header
    header.revision = max(revision, link.order.newest)
    return header
  }

  private typealias Found = (pair: KeyValue?, header: ResponseHeader?)

  private func acquire(_ key: Key, _ done: @escaping (Found?) -> Void) {
    let lease = table.session
    txn(keys.acquisition(of: key, lease: lease)) { [weak self] result in
      guard let self else { return }
      guard case .success(let reply) = result, reply.responses.count == 2,
        case .responseRange(let range)? = reply.responses[0].response, let revision = reply.header?.revision
      else {
        if case .failure(let failure) = result, failure.means(.leaseNotFound) {
          session.leaseIsGone(lease)
        }
        perform(table.acquired(key, in: lease, born: nil, nil, revision: 0, at: link.loop.now))
        return done(nil)
      }
      var born = reply.succeeded ? revision : nil
      // An earlier request acquired the key, and its reply got lost.
      if case .responseRange(let look)? = reply.responses[1].response, let owner = look.kvs.first,
        owner.lease == lease, owner.value.isEmpty
      {
        born = owner.createRevision
      }
      let pair = range.kvs.first
      perform(table.acquired(key, in: lease, born: born, pair, revision: revision, at: link.loop.now))
      done((pair, reply.header))
    }
  }

  private func fetch(_ key: Key, born: Int64, _ done: @escaping (Found?) -> Void) {
    range(RangeRequest(key: key.bytes)) { [weak self] result in
      guard let self else { return }
      guard case .success(let reply) = result, let revision = reply.header?.revision else {
        perform(table.fetched(key, born: born, nil))
        return done(nil)
      }
      perform(table.fetched(key, born: born, (reply.kvs.first, revision)))
      done((reply.kvs.first, reply.header))
    }
  }

  // MARK: Writes

  /// Registers a write. Returns false if too many wait already.
  func startWrite() -> Bool {
    guard writers < Limits.Leasing.waitingWrites else { return false }
    writers += 1
    return true
  }
  func finishWrite() { writers -= 1 }

  func begin(_ write: GuardedWrite) -> LeasingTable.Ticket { table.begin(write) }

  func end(_ ticket: LeasingTable.Ticket, _ outcome: LeasingTable.Outcome) {
    if case .committed(let changes, let revision) = outcome {
      for change in changes { cache.wrote(change.range, at: revision) }
    }
    perform(table.end(ticket, outcome, at: link.loop.now))
  }

  /// A write found another leasing key than ours, or none.
  func found(_ key: Key, born: Int64, ticket: LeasingTable.Ticket) {
    guard let expected = ticket[key], expected != born else { return }
    perform(table.lost(key, born: expected))
  }

  func isOurs(_ leasingKey: KeyValue) -> Bool {
    guard leasingKey.lease == table.session, table.session != 0, let key = keys.owned(by: leasingKey.key) else {
      return false
    }
    return switch table.standing(of: key) {
    case .owned(let born), .returning(let born): born == leasingKey.createRevision
    case .free: false
    }
  }

  func join(_ wait: LeasingWait) { for key in wait.keys { waits[key, default: []].append(wait) } }
  func leave(_ wait: LeasingWait) {
    for key in wait.keys {
      waits[key]?.removeAll { $0 === wait }
      if waits[key]?.isEmpty == true { waits[key] = nil }
    }
  }

  // MARK: Calls to members

  /// - Parameter caller: the client's token; empty for an anonymous call.
  func txn(
    _ request: TxnRequest, caller: HeaderList = HeaderList(),
    _ done: @escaping (Result<TxnResponse, RPCFailure>) -> Void
  ) {
    call("/etcdserverpb.KV/Txn", request, caller, header: { $0.header }, done)
  }

  private func range(_ request: RangeRequest, _ done: @escaping (Result<RangeResponse, RPCStatus>) -> Void) {
    call("/etcdserverpb.KV/Range", request, [:], header: { $0.header }, { done($0.mapError(\.status)) })
  }

  private func call<Reply: WireMessage>(
    _ path: String, _ request: some WireMessage, _ caller: HeaderList,
    header: @escaping (Reply) -> ResponseHeader?,
    _ done: @escaping (Result<Reply, RPCFailure>) -> Void
  ) {
    let options = RPCOptions(deadline: link.loop.now + Limits.Leasing.callTimeout, metadata: caller)
    link.client.attempt(EtcdRPC.method(path), request.encoded(), options) {
      [weak self] result in
      done(
        result.flatMap { bytes in
          guard let reply = try? Reply(decoding: bytes) else {
            return .failure(
              RPCFailure(RPCStatus(.internalError, "grpc: failed to unmarshal the received message")))
          }
          if let header = header(reply) { self?.saw(header) }
          return .success(reply)
        })
    }
  }

  private func saw(_ header: ResponseHeader) {
    self.header = header
    link.order.saw(header.revision)
  }

  // MARK: Events of the watches

  func revoked(_ key: Key, born: Int64, lease: Int64) {
    perform(table.revoked(key, born: born, lease: lease, at: link.loop.now))
  }
  func deleted(_ key: Key, at revision: Int64) { perform(table.deleted(key, at: revision)) }
  func changed(_ key: Key, _ pair: KeyValue?, at revision: Int64) { table.changed(key, pair, at: revision) }
  /// The watch of an owned key ended, so writes that bypass the protocol would go unnoticed.
  func unwatched(_ key: Key) { perform(table.giveBack(key)) }

  // MARK: Effects

  private func perform(_ effects: [LeasingTable.Effect]) {
    for effect in effects {
      switch effect {
      case .watch(let key, let from): watches.watch(key, from: from)
      case .unwatch(let key): watches.unwatch(key)
      case .giveBack(let key, let born): returning.append((key, born))
      case .freed(let key, let revision): for wait in waits[key] ?? [] { wait.freed(key, at: revision) }
      }
    }
    returnKeys()
  }

  /// Deletes leasing keys, many in one transaction. Retries until they are certainly gone, or the session is over.
  private func returnKeys() {
    guard !isReturning, returnTimer == nil, !returning.isEmpty else { return }
    isReturning = true
    let batch = Array(returning.prefix(self.batch))
    returning.removeFirst(batch.count)
    let lease = table.session
    txn(keys.returning(batch)) { [weak self] result in
      guard let self else { return }
      isReturning = false
      if case .success = result {
        for (key, born) in batch { table.returned(key, born: born) }
      } else if lease == table.session, lease != 0 {
        if case .failure(let failure) = result { _ = reduceBatch(failure.status) }
        returning = batch + returning
        returnTimer = Timer(link.loop, after: Limits.Leasing.retryInterval) { [weak self] in
          self?.returnTimer = nil
          self?.returnKeys()
        }
      }
      returnKeys()
    }
  }

  /// Halves the size of transactions if a member refused one for its size. Returns whether it did.
  func reduceBatch(_ status: RPCStatus) -> Bool {
    guard status.message == RPCStatus.tooManyOperations.message, batch > 1 else { return false }
    batch /= 2
    return true
  }
}
