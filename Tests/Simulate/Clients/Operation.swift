import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire

/// What a client asks.
enum Request {
  case put(PutRequest)
  case delete(DeleteRangeRequest)
  case txn(TxnRequest)
  case range(RangeRequest)
  case compact(Int64)
  case grant(LeaseGrantRequest)
  case revoke(Int64)
  case keepAlive(Int64)
  case timeToLive(Int64)
  case change(ConfChange)
  case moveLeader(UInt64)
}

enum Reply {
  case applied(ApplyResult)
  case range(RangeResponse)
  case txn(TxnResponse)
  /// The TTL is nil for a lease that does not exist.
  case lease(ttl: Int64?, isFromLeader: Bool)
  case done
  /// Refused or given up by the member; whether it happens is not known unless the refusal says so.
  case failed(RPCStatus)
  /// Nobody is there.
  case noConnection
}

struct Operation {
  let client: Int
  var host: Int
  /// The proxy that has the request. Nil once it is passed on to the member.
  var proxy: Int?
  let request: Request
  let asked: Int64
  /// What had been applied anywhere when it was asked: log index and revision.
  let floorIndex: UInt64
  let floorRevision: Int64
  let floorCompacted: Int64
  var requestID: UInt64 = 0
  var reply: Reply?
}

extension World {
  /// Sends a request to a member. The answer comes as a reply, or never.
  func ask(_ request: Request, client: Int, host: Int, proxy: Int? = nil) -> Int {
    let number = operations.count
    operations.append(
      Operation(
        client: client, host: host, proxy: proxy, request: request, asked: now, floorIndex: truth.index,
        floorRevision: truth.model.revision, floorCompacted: truth.model.compacted))
    if proxy == nil, network.isCutFromClients(host) { return number }
    agenda.add(.request(number), at: now + clientLatency())
    return number
  }

  func clientLatency() -> Int64 { Int64(50_000 + random.below(2_000_000)) }

  func requestArrives(_ number: Int, _ event: Event) {
    if let proxy = operations[number].proxy { return proxies[proxy].begin(number) }
    let host = hosts[operations[number].host]
    if host.pausedUntil != nil, host.member != nil {
      host.waiting.append(event)
      return
    }
    guard let member = host.member else { return reply(number, .noConnection) }
    member.begin(number)
  }

  func reply(_ number: Int, _ reply: Reply) {
    operations[number].reply = reply
    let isCut = operations[number].proxy == nil && network.isCutFromClients(operations[number].host)
    if isCut || random.below(1000) < network.replyLoss { return }
    agenda.add(.reply(number), at: now + clientLatency())
  }

  /// A member or proxy answers: here every answer is held against what really happened. `isOld` is what a proxy says of a state
  /// that it could not confirm.
  func answer(_ number: Int, _ reply: Reply, by name: String, isOld: Bool = false) {
    let operation = operations[number]
    switch reply {
    case .applied(let answer): check(operation, answer, name)
    case .range(let response):
      if case .range(let range) = operation.request {
        let isLinearizable = !range.serializable && !isOld
        truth.answered(range, response, floor: isLinearizable ? operation.floorRevision : nil, by: name)
        expect(
          !isLinearizable || range.revision <= 0 || range.revision >= operation.floorCompacted,
          "\(name) answers a range at \(range.revision), which was compacted before it was asked")
      }
    case .txn(let response):
      if case .txn(let txn) = operation.request {
        let isLinearizable = !txn.isSerializable && !isOld
        truth.answered(txn, response, floor: isLinearizable ? operation.floorRevision : nil, by: name)
      }
    case .lease(let ttl, let isFromLeader): check(operation, ttl: ttl, isFromLeader: isFromLeader, name)
    case .failed(.noLeader) where operation.requestID != 0: truth.refused(operation.requestID)
    case .done, .failed, .noConnection: break
    }
    self.reply(number, reply)
  }

  private func check(_ operation: Operation, ttl: Int64?, isFromLeader: Bool, _ name: String) {
    truth.editLeases { leases in
      switch (operation.request, ttl) {
      case (.keepAlive(let id), nil), (.timeToLive(let id), nil):
        leases.missed(id, asked: operation.asked, by: name)
      case (.timeToLive(let id), _): leases.found(id, asked: operation.asked, by: name)
      case (.keepAlive(let id), let ttl?):
        // The manual counts a TTL from the request. A leader's own clients may even count it from the response.
        leases.renewed(
          id, ttl: ttl, asked: operation.asked, from: isFromLeader ? now : operation.asked, by: name)
      default: break
      }
    }
  }

  private func check(_ operation: Operation, _ answer: ApplyResult, _ name: String) {
    if case .change = operation.request { return }
    guard let outcome = Model.Outcome(answer) else {
      finding("\(name) answers with \(answer)")
    }
    truth.answered(operation.requestID, outcome, floor: operation.floorIndex, by: name)
    if case .grant(let request) = operation.request, case .grant(let ttl) = outcome {
      truth.editLeases { $0.granted(request.id, ttl: ttl, asked: operation.asked, by: name) }
    }
  }
}

extension Model.Outcome {
  /// The model's form of a machine's answer; nil for what clients of the simulation never ask.
  init?(_ answer: ApplyResult) {
    switch answer {
    case .put(let result):
      self = .put(
        revision: result.revision, previous: result.previous.flatMap { try? KeyValue(decoding: $0) })
    case .deleteRange(let result):
      self = .delete(
        revision: result.revision, deleted: result.deleted,
        previous: result.previous.compactMap { try? KeyValue(decoding: $0) })
    case .txn(let response): self = .txn(response)
    case .compaction(let response): self = .compaction(revision: response.header?.revision ?? 0)
    case .leaseGrant(let response): self = .grant(ttl: response.ttl)
    case .leaseRevoke(let response): self = .revoke(revision: response.header?.revision ?? 0)
    case .nothing: self = .nothing
    case .failed(let status): self = .failed(status)
    default: return nil
    }
  }
}
