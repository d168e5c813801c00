import EtcdBase
import EtcdWire

/// `--namespace`: adds a prefix to every key in a request, and removes it from the keys in the reply.
/// As etcd 3.4: clientv3/namespace, kv.go, watch.go, lease.go and util.go; locks and elections follow the same rule here.
package struct Namespace: Sendable {
  package let prefix: Bytes
  /// Nil unless the namespace is isolated. All leases are shared then.
  package let leases: NamespaceLeases?

  package init(_ prefix: Bytes, isIsolated: Bool = false) {
    self.prefix = prefix
    leases = isIsolated ? NamespaceLeases(prefix) : nil
  }

  init(tenant prefix: Bytes) { (self.prefix, leases) = (prefix, NamespaceLeases(tenant: prefix)) }

  package var isEmpty: Bool { prefix.isEmpty }

  // MARK: Keys

  package func into(_ key: Bytes) -> Bytes { prefix + key }

  /// A range in the store. One without an end stops at the end of the name space.
  package func into(_ key: Bytes, _ end: Bytes) -> (key: Bytes, end: Bytes) {
    if end.isEmpty { return (prefix + key, []) }
    return (prefix + key, end == [0] ? RangeEnd.ofPrefix(prefix) : prefix + end)
  }

  package func into(_ range: KeyRange) -> KeyRange {
    let (key, end) = into(range.key, range.rangeEnd)
    return KeyRange(key, end)
  }

  package func out(_ key: Bytes) -> Bytes {
    key.starts(with: prefix) ? Bytes(key.dropFirst(prefix.count)) : key
  }

  // MARK: Requests

  package func into(_ request: inout RangeRequest) {
    (request.key, request.rangeEnd) = into(request.key, request.rangeEnd)
  }
  package func into(_ request: inout PutRequest) { request.key = into(request.key) }
  package func into(_ request: inout DeleteRangeRequest) {
    (request.key, request.rangeEnd) = into(request.key, request.rangeEnd)
  }
  private func into(_ request: inout WatchCreateRequest) {
    // As at a member, an empty key means the smallest key.
    (request.key, request.rangeEnd) = into(request.key.isEmpty ? [0] : request.key, request.rangeEnd)
  }

  package func into(_ request: inout TxnRequest) {
    for index in request.compare.indices {
      let compare = request.compare[index]
      (request.compare[index].key, request.compare[index].rangeEnd) = into(compare.key, compare.rangeEnd)
    }
    request.success = request.success.map(into)
    request.failure = request.failure.map(into)
  }

  private func into(_ operation: RequestOp) -> RequestOp {
    var operation = operation
    switch operation.request {
    case .requestRange(var inner)?:
      into(&inner)
      operation.request = .requestRange(inner)
    case .requestPut(var inner)?:
      into(&inner)
      operation.request = .requestPut(inner)
    case .requestDeleteRange(var inner)?:
      into(&inner)
      operation.request = .requestDeleteRange(inner)
    case .requestTxn(var inner)?:
      into(&inner)
      operation.request = .requestTxn(inner)
    case nil: break
    }
    return operation
  }

  // MARK: Replies

  package func out(_ pair: inout KeyValue) { pair.key = out(pair.key) }
  private func out(_ pair: inout KeyValue?) { if let key = pair?.key { pair?.key = out(key) } }
  private func out(_ pairs: inout [KeyValue]) { for index in pairs.indices { out(&pairs[index]) } }

  package func out(_ reply: inout RangeResponse) { out(&reply.kvs) }
  private func out(_ chunk: inout RangeStreamResponse) {
    guard var reply: RangeResponse = chunk.rangeResponse.take() else { return }
    out(&reply)
    chunk.rangeResponse = reply
  }
  package func out(_ reply: inout PutResponse) { out(&reply.prevKv) }
  package func out(_ reply: inout DeleteRangeResponse) { out(&reply.prevKvs) }

  package func out(_ reply: inout TxnResponse) {
    for index in reply.responses.indices {
      switch reply.responses[index].response {
      case .responseRange(var inner)?:
        out(&inner)
        reply.responses[index].response = .responseRange(inner)
      case .responsePut(var inner)?:
        out(&inner)
        reply.responses[index].response = .responsePut(inner)
      case .responseDeleteRange(var inner)?:
        out(&inner)
        reply.responses[index].response = .responseDeleteRange(inner)
      case .responseTxn(var inner)?:
        out(&inner)
        reply.responses[index].response = .responseTxn(inner)
      case nil: break
      }
    }
  }

  package func out(_ event: inout KVEvent) {
    out(&event.kv)
    out(&event.prevKv)
  }

  private func out(_ reply: inout WatchResponse) {
    for index in reply.events.indices { out(&reply.events[index]) }
  }
}

extension Namespace {
  /// The changes to the messages of one call; none without a name space, or without keys in them.
  package func rewriting(of method: EtcdWire.Method) -> Rewriting {
    if isEmpty { return Rewriting() }
    let keys: Rewriting = keyRewriting(of: method)
    return leases?.rewriting(of: method).around(keys) ?? keys
  }

  private func keyRewriting(of method: EtcdWire.Method) -> Rewriting {
    switch method.path {
    case "/etcdserverpb.KV/Range":
      var rewriting = Rewriting.checking(RangeRequest.self) { into(&$0) }
      rewriting.reply = { reply throws(RPCStatus) in try EncodedRangeReply.removing(prefix, from: reply) }
      return rewriting
    case "/etcdserverpb.KV/RangeStream":
      return Rewriting(RangeRequest.self, RangeStreamResponse.self, { into(&$0) }, { out(&$0) })
    case "/etcdserverpb.KV/Put":
      return Rewriting(PutRequest.self, PutResponse.self, { into(&$0) }, { out(&$0) })
    case "/etcdserverpb.KV/DeleteRange":
      return Rewriting(DeleteRangeRequest.self, DeleteRangeResponse.self, { into(&$0) }, { out(&$0) })
    case "/etcdserverpb.KV/Txn":
      return Rewriting(TxnRequest.self, TxnResponse.self, { into(&$0) }, { out(&$0) })
    case "/etcdserverpb.Watch/Watch":
      return Rewriting(
        WatchRequest.self, WatchResponse.self,
        { request in
          guard case .createRequest(var create)? = request.requestUnion else { return }
          into(&create)
          request.requestUnion = .createRequest(create)
        }, { out(&$0) })
    case "/etcdserverpb.Lease/LeaseTimeToLive":
      return Rewriting(
        LeaseTimeToLiveRequest.self, LeaseTimeToLiveResponse.self, { _ in },
        { reply in reply.keys = reply.keys.filter { $0.starts(with: prefix) }.map(out) })
    case "/v3lockpb.Lock/Lock":
      return Rewriting(
        LockRequest.self, LockResponse.self, { $0.name = into($0.name) }, { $0.key = out($0.key) })
    case "/v3lockpb.Lock/Unlock":
      return Rewriting(UnlockRequest.self, UnlockResponse.self, { $0.key = into($0.key) }, { _ in })
    case "/v3electionpb.Election/Campaign":
      return Rewriting(
        CampaignRequest.self, CampaignResponse.self, { $0.name = into($0.name) },
        { reply in reply.leader = reply.leader.map(out) })
    case "/v3electionpb.Election/Proclaim":
      return Rewriting(
        ProclaimRequest.self, ProclaimResponse.self, { request in request.leader = request.leader.map(into) },
        { _ in })
    case "/v3electionpb.Election/Resign":
      return Rewriting(
        ResignRequest.self, ResignResponse.self, { request in request.leader = request.leader.map(into) },
        { _ in })
    case "/v3electionpb.Election/Leader", "/v3electionpb.Election/Observe":
      return Rewriting(LeaderRequest.self, LeaderResponse.self, { $0.name = into($0.name) }, { out(&$0.kv) })
    default: return Rewriting()
    }
  }

  private func into(_ leader: LeaderKey) -> LeaderKey {
    LeaderKey(name: into(leader.name), key: into(leader.key), rev: leader.rev, lease: leader.lease)
  }
  private func out(_ leader: LeaderKey) -> LeaderKey {
    LeaderKey(name: out(leader.name), key: out(leader.key), rev: leader.rev, lease: leader.lease)
  }
}

extension ByteSpan {
  /// Throws with grpc's text if the message cannot be decoded.
  package func decoded<Message: WireMessage>(_: Message.Type) throws(RPCStatus) -> Message {
    do throws(DecodeError) { return try Message(decoding: self) } catch { throw RPCStatus(undecodable: error) }
  }
}

extension RPCStatus {
  init(undecodable error: DecodeError) {
    self.init(.internalError, "grpc: failed to unmarshal the received message \(error)")
  }
}
