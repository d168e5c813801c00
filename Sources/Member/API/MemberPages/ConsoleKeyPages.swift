import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdStateMachine
import EtcdTelemetry

/// What the console asks about keys and leases, and no call of the API tells. Keys are written in Base64, and leases as decimal strings.
struct ConsoleKeyPages {
  private let store: Store
  private let clients: LeaseClients
  private let authorizer: Authorizer
  private let loop: EventLoop

  init(_ member: MemberContext, _ authorizer: Authorizer) {
    store = member.stateMachine.store
    clients = member.leaseClients
    self.authorizer = authorizer
    loop = member.loop
  }

  /// An absent field is empty. Replies with 400 and returns nil if the field is no Base64.
  private static func bytes(_ field: String, of request: PageRequest) -> Bytes? {
    if let bytes: Bytes = try? Base64.decode(request.query[field] ?? "") { return bytes }
    PlainText.reply(request.exchange, 400, "\(field) must be in Base64\n")
    return nil
  }

  // MARK: Locks

  /// `/console/locks?prefix=`: the locks and elections with most waiters.
  func locks(_ request: PageRequest) {
    guard let prefix: Bytes = Self.bytes("prefix", of: request) else { return }
    step(LockSearch(store, prefix: prefix), request.exchange)
  }

  private func step(_ search: LockSearch, _ exchange: Exchange) {
    if exchange.isClosed { return }
    guard search.step() else { return loop.post { step(search, exchange) } }
    let locks: [LockSearch.Lock] = search.mostWanted(Limits.Page.shownLocks)
    let rows: [JSONValue] = locks.map { lock in
      let entries: [JSONValue] = lock.entries.prefix(Limits.Page.shownLockKeys / locks.count).map { entry in
        JSONValue([
          "key": .string(Base64.encode(entry.key)), "lease": .string("\(entry.lease.rawValue)"),
          "created": .integer(entry.created),
        ])
      }
      return JSONValue([
        "prefix": .string(Base64.encode(lock.prefix)), "count": .integer(lock.entries.count),
        "keys": .integer(lock.keyCount), "entries": .array(entries),
      ])
    }
    let reply: JSONValue = JSONValue([
      "count": .integer(search.lockCount), "isComplete": .bool(search.isComplete), "locks": .array(rows),
    ])
    ConsolePages.reply(exchange, reply.serialized())
  }

  // MARK: Clients of leases

  static func leases(of request: PageRequest) -> [Int64] {
    (request.query["leases"] ?? "").split(separator: ",").prefix(Limits.Page.askedLeases).compactMap {
      Int64($0)
    }
  }

  /// This member's part of `/console/clients?leases=1,2`: who used each of them last, and how many seconds ago.
  func clients(of leases: [Int64]) -> Bytes {
    let rows: [JSONValue] = leases.compactMap { lease in
      guard let (client, at): LeaseClients.Use = clients[LeaseID(lease)] else { return nil }
      return JSONValue([
        "lease": .string("\(lease)"), "name": .string(client.name), "address": .string(client.address),
        "forwardedFor": client.forwardedFor.map { .string($0) },
        "milliseconds": .integer((loop.now - at).nanoseconds / 1_000_000),
      ])
    }
    return JSONValue.array(rows).serialized()
  }

  // MARK: Deleted keys

  /// `/console/deleted?key=&range_end=`: see `Store.lastLife`. For those who may read the range.
  func deleted(_ request: PageRequest) {
    guard let key: Bytes = Self.bytes("key", of: request),
      let end: Bytes = Self.bytes("range_end", of: request),
      authorizer.admitsReader(request, key: key, rangeEnd: end)
    else { return }
    let life: (revision: Int64, keys: Int)? = store.lastLife(in: KeyRange(key, end))
    let reply: JSONValue = JSONValue([
      "lastSeen": .integer(life?.revision ?? 0), "keys": .integer(life?.keys ?? 0),
      "compactRevision": .integer(max(0, store.compactRevision)),
    ])
    ConsolePages.reply(request.exchange, reply.serialized())
  }
}
