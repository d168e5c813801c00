extension Etcd {
  /// The result of a transaction.
  public struct TransactionResult: Sendable {
    /// The result of one operation.
    public enum Response: Sendable {
      /// Of a read.
      case read(ReadResult)
      /// Of a put or a deletion.
      case write(WriteResult)
      /// Of a nested transaction.
      case transaction(TransactionResult)
    }

    /// Whether all conditions held, so that the `then` operations were executed.
    public let succeeded: Bool
    /// The cluster's revision after the transaction.
    public let revision: Int64
    /// The results of the executed operations, in their order.
    public let responses: [Response]
    /// The maximum age of the result if a mirror served it during an outage, and otherwise nil.
    public let staleness: Duration?

    /// Creates a result, for example in a test double.
    public init(succeeded: Bool, revision: Int64, responses: [Response] = [], staleness: Duration? = nil) {
      self.succeeded = succeeded
      self.revision = revision
      self.responses = responses
      self.staleness = staleness
    }

    /// The entries of all executed reads, in their order.
    public var entries: [KeyValue] {
      responses.flatMap { response -> [KeyValue] in
        switch response {
        case .read(let result): result.entries
        case .write: []
        case .transaction(let nested): nested.entries
        }
      }
    }

    init(_ response: Etcdserverpb_TxnResponse, header: Etcdserverpb_ResponseHeader, in keySpace: KeySpace) {
      succeeded = response.succeeded
      revision = header.revision
      staleness = header.staleness
      responses = response.responses.compactMap(\.response).map {
        switch $0 {
        case .responseRange(let read): .read(ReadResult(read, header: header, in: keySpace))
        case .responsePut(let put): .write(WriteResult(put, revision: header.revision, in: keySpace))
        case .responseDeleteRange(let deletion):
          .write(WriteResult(deletion, revision: header.revision, in: keySpace))
        case .responseTxn(let nested): .transaction(TransactionResult(nested, header: header, in: keySpace))
        }
      }
    }
  }

  /// Atomically checks the conditions, and executes the `then` operations if all hold, or the `else` operations otherwise.
  ///
  /// A condition that does not hold is no error: check ``TransactionResult/succeeded``.
  public func transaction(
    if conditions: [Condition] = [], then success: [Operation], else failure: [Operation] = []
  ) async throws
    -> TransactionResult
  {
    let transaction = Transaction(conditions: conditions, success: success, failure: failure)
    let response = try await call(
      transaction.writes ? RPCs.transaction : RPCs.readOnlyTransaction, transaction.encoded(in: keySpace))
    return TransactionResult(response, header: response.header, in: keySpace)
  }

  /// A read-only transaction that fails over instead of accepting a mirror's stale result.
  func freshTransaction(if conditions: [Condition] = [], then success: [Operation]) async throws
    -> TransactionResult
  {
    let request = try Transaction(conditions: conditions, success: success, failure: []).encoded(in: keySpace)
    let response = try await caller.perform(RPCs.readOnlyTransaction, request, in: lane, timeout: timeout) {
      responses in
      let response = try await responses.single()
      guard response.header.staleness == nil else {
        throw Failure(.refused, .unavailable, "this mirror has only stale data")
      }
      return response
    }
    return TransactionResult(response, header: response.header, in: keySpace)
  }
}

struct Transaction: Sendable {
  let conditions: [Etcd.Condition]
  let success: [Etcd.Operation]
  let failure: [Etcd.Operation]

  var writes: Bool { success.contains(where: \.writes) || failure.contains(where: \.writes) }

  func encoded(in keySpace: KeySpace) throws -> Etcdserverpb_TxnRequest {
    var request = Etcdserverpb_TxnRequest()
    request.compare = try conditions.map { try $0.encoded(in: keySpace) }
    request.success = try success.map { try $0.encoded(in: keySpace) }
    request.failure = try failure.map { try $0.encoded(in: keySpace) }
    return request
  }
}
