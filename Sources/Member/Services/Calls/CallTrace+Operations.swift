import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdTracing
import EtcdWire

// The names and attributes are those of etcd 3.7: etcdserver/v3_server.go and api/v3rpc/watch.go.
extension CallTrace {
  /// Begins the span of one request. Decoding a sampled request twice keeps tracing out of the services, and makes this file the only
  /// place where a request's fields enter a span.
  @inline(never)
  func received(_ message: ByteSpan, _ method: EtcdWire.Method) {
    func begin<Request: WireMessage>(
      _ name: String, _ type: Request.Type, _ describe: (TraceSpan, Request) -> Void
    ) {
      if let request = try? Request(decoding: message), let span = beginOperation(name) {
        describe(span, request)
      }
    }
    switch method.name {
    case "Range":
      begin("range", RangeRequest.self) {
        $0.describe($1)
        $0.set("keys_only", $1.keysOnly)
      }
    case "RangeStream": begin("range_streaming", RangeRequest.self) { $0.describe($1) }
    case "Put": begin("put", PutRequest.self) { $0.set("key", bytes: $1.key) }
    case "DeleteRange": begin("delete_range", DeleteRangeRequest.self) { $0.describeRange($1.key, $1.rangeEnd) }
    case "Txn": begin("txn", TxnRequest.self) { $0.describe($1) }
    case "Compact":
      begin("compact", CompactionRequest.self) {
        $0.set("is_physical", $1.physical)
        $0.set("rev", $1.revision)
      }
    case "LeaseGrant":
      begin("lease_grant", LeaseGrantRequest.self) {
        $0.set("id", $1.id)
        $0.set("ttl", $1.ttl)
      }
    case "LeaseRevoke": begin("lease_revoke", LeaseRevokeRequest.self) { $0.set("id", $1.id) }
    case "LeaseKeepAlive": begin("lease_renew", LeaseKeepAliveRequest.self) { $0.set("id", $1.id) }
    case "Watch" where method.service == WatchService.name:
      guard case .createRequest(let create)? = (try? WatchRequest(decoding: message))?.requestUnion else {
        return
      }
      beginOperation("watch")?.describe(create)
    default: break
    }
  }
}

extension TraceSpan {
  fileprivate func describeRange(_ key: Bytes, _ end: Bytes) {
    set("range_begin", bytes: key)
    set("range_end", bytes: end)
  }

  fileprivate func describe(_ range: RangeRequest) {
    describeRange(range.key, range.rangeEnd)
    set("rev", range.revision)
    set("limit", range.limit)
    set("count_only", range.countOnly)
  }

  fileprivate func describe(_ txn: TxnRequest) {
    let first: (type: String, key: Bytes, lease: Int64) =
      switch txn.success.first?.request {
      case .requestRange(let range)?: ("range", range.key, 0)
      case .requestPut(let put)?: ("put", put.key, put.lease)
      case .requestDeleteRange(let delete)?: ("delete_range", delete.key, 0)
      case .requestTxn?: ("txn", [], 0)
      case nil: ("", [], 0)
      }
    set("compare_first_key", bytes: txn.compare.first?.key ?? [])
    set("success_first_key", bytes: first.key)
    set("success_first_type", first.type)
    set("success_first_lease", first.lease)
    set("compare_len", txn.compare.count)
    set("success_len", txn.success.count)
    set("failure_len", txn.failure.count)
    set("read_only", txn.isReadOnly)
  }

  fileprivate func describe(_ watch: WatchCreateRequest) {
    set("key", bytes: watch.key)
    set("range_end", bytes: watch.rangeEnd)
    set("start_rev", watch.startRevision)
    set("progress_notify", watch.progressNotify)
    set("prev_kv", watch.prevKv)
    set("fragment", watch.fragment)
  }
}
