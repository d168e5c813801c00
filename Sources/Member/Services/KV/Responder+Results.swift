import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

// Converts results of the state machine into replies.

extension Responder {
  package func reply(to call: ServerCall, _ result: ApplyResult) {
    switch result {
    case .put(let result): reply(call, result)
    case .deleteRange(let result): reply(call, result)
    case .txn(var response):
      response.header = status.header(revision: response.header?.revision ?? 0)
      if response.mayHaveKeys { response.omitFromKeys(byteCount: call.agreeToOmitPrefix()) }
      reply(call, response)
    case .compaction(var response):
      response.header = status.header(revision: response.header?.revision ?? 0)
      call.reply(response)
    case .leaseGrant(var response):
      response.header = status.header(revision: response.header?.revision ?? 0)
      call.reply(response)
    case .leaseRevoke(var response):
      response.header = status.header(revision: response.header?.revision ?? 0)
      call.reply(response)
    case .alarm(var response):
      response.header = status.header()
      call.reply(response)
    case .auth(let response): reply(call, response)
    case .nothing, .v2, .signedIn: call.fail(.missingResult)
    case .failed(let status): call.fail(status)
    }
  }

  private func reply(_ call: ServerCall, _ response: some AuthReply) {
    var response = response
    response.header = status.header()
    call.reply(response)
  }

  /// The puts of a transaction all have the same response unless they return previous key-values, so it is encoded only once.
  private func reply(_ call: ServerCall, _ response: TxnResponse) {
    guard let repeated: Bytes = response.repeatedPutField else { return call.reply(response) }
    let head: TxnResponse = TxnResponse(header: response.header, succeeded: response.succeeded)
    call.reply(byteCount: head.encodedSize + repeated.count * response.responses.count) { writer in
      head.encode(to: &writer)
      repeated.withSpan { for _ in response.responses.indices { writer.raw($0) } }
    }
  }

  /// Copies the previous record from the store into the reply without decoding it.
  private func reply(_ call: ServerCall, _ result: PutResult) {
    let header = status.header(revision: result.revision)
    let headerSize = header.encodedSize
    var size = 1 + WireSize.delimited(headerSize)
    if let previous = result.previous { size += 1 + WireSize.delimited(previous.count) }
    call.reply(byteCount: size) { writer in
      writer.byte(0x0a)
      writer.message(header)
      if let previous = result.previous {
        writer.byte(0x12)
        writer.bytes(previous)
      }
    }
  }

  private func reply(_ call: ServerCall, _ result: DeleteResult) {
    if let range: RangeRequest = result.omitted, !call.isFinished {
      do throws(RPCStatus) { return try scheduler.begin(deleted: range, call) } catch {
        return call.fail(.applied(but: error))
      }
    }
    let header = status.header(revision: result.revision)
    var size = 1 + WireSize.delimited(header.encodedSize)
    if result.deleted != 0 { size += 1 + WireSize.varint(UInt64(result.deleted)) }
    for record in result.previous { size += 1 + WireSize.delimited(record.count) }
    call.reply(byteCount: size) { writer in
      writer.byte(0x0a)
      writer.message(header)
      if result.deleted != 0 {
        writer.byte(0x10)
        writer.varint(UInt64(result.deleted))
      }
      for record in result.previous {
        writer.byte(0x1a)
        writer.bytes(record)
      }
    }
  }
}

extension TxnResponse {
  /// One encoded element of `responses`, with its tag, if there are several and all are the same response to a put.
  var repeatedPutField: Bytes? {
    guard responses.count > 2, case .responsePut(let first) = responses[0].response else { return nil }
    let all: Span<ResponseOp> = responses.span
    for place in all.indices {
      guard case .responsePut(let put) = all[place].response, case nil = put.prevKv, put.header == first.header
      else { return nil }
    }
    return TxnResponse(responses: [responses[0]]).encoded()
  }
}

extension RPCStatus {
  /// An applied entry had no result for its caller. Cannot happen while requests and results match.
  package static let missingResult = RPCStatus.unmapped("etcdserver: an entry without an answer")
}
