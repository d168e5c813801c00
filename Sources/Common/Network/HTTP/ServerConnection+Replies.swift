import EtcdBase

// Writes the replies of exchanges, in the protocol of the connection.
extension ServerConnection {
  func hasSpace(for exchange: Exchange) -> Bool {
    if isCrowded { return hasSpaceWhenCrowded(exchange) }
    if h2 != nil { return exchange.hasSpace }
    if output.count < Limits.HTTP2.streamOutputHighWaterBytes { return true }
    exchange.isBlocked = true
    return false
  }

  func respond(_ exchange: Exchange, _ status: Int, _ headers: HeaderList, body: ByteSpan) {
    if let h1 { return h1.respond(status, headers, body: body) }
    var headers = headers
    let hasBody = status >= 200 && status != 204 && status != 304
    if hasBody, !headers.contains("content-length") { headers.add("content-length", String(body.count)) }
    guard hasBody, body.count > 0, exchange.method != .head else {
      return respondHeadOnly(exchange, status, headers)
    }
    sendHead(exchange, status, headers)
    exchange.pending.append(body)
    finish(exchange, .none)
  }

  /// A complete reply whose body is in `pending`.
  func respondWithPending(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    if let h1 { return exchange.pending.takeUnsent { h1.respond(status, headers, body: $0) } }
    var headers = headers
    headers.add("content-length", String(exchange.pending.count))
    sendHead(exchange, status, headers)
    finish(exchange, .none)
  }

  /// A reply without a body, in one frame under HTTP/2.
  func respondHeadOnly(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    if let h1 { return h1.respond(status, headers, body: ByteSpan()) }
    exchange.didSendHead = true
    exchange.didFinish = true
    exchange.status = status
    // The head holds what would be in the trailers: gRPC's status.
    exchange.trailersOut = .fields(headers)
    h2?.submitResponse(exchange, status, headers, date: dateFor(headers), body: false)
    wantFlush()
  }

  func sendHead(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    if let h1 { return h1.sendHead(status, headers) }
    exchange.didSendHead = true
    exchange.status = status
    h2?.submitResponse(exchange, status, headers, date: dateFor(headers), body: true)
    wantFlush()
  }

  /// As in grpc-go, gRPC replies have no `date` field.
  private func dateFor(_ headers: HeaderList) -> Bytes? {
    if context.date.isEmpty || headers.contains("date") { return nil }
    let isGRPC = headers.withValue("content-type") { GRPC.isContentType($0) } ?? false
    return isGRPC ? nil : context.date
  }

  func startGRPC(_ exchange: Exchange) {
    if let h1 { return h1.sendHead(200, ["content-type": "application/grpc"]) }
    guard exchange.replyFields.isEmpty else {
      return exchange.sendHeaders(200, ["content-type": "application/grpc"])
    }
    exchange.didSendHead = true
    exchange.status = 200
    h2?.submitGRPCResponse(exchange)
    wantFlush()
  }

  func replyUnary(_ exchange: Exchange, count: Int, _ fill: (inout FixedWriter) -> Void) {
    if let h2, exchange.replyFields.isEmpty, h2.sendReply(exchange, count: count, fill) {
      exchange.didSendHead = true
      exchange.status = 200
      return wantFlush()
    }
    startGRPC(exchange)
    exchange.appendMessage { $0.append(count: count, fill) }
    finish(exchange, .grpcOK)
  }

  func send(_ exchange: Exchange, _ body: ByteSpan) {
    if let h1 { return h1.send(body) }
    var rest = body
    // Other replies wait for the flush, so that their last frame can also end the stream.
    if exchange.isGRPC, exchange.method != .head { h2?.sendAtOnce(&rest, of: exchange) }
    if rest.isEmpty, !body.isEmpty, !exchange.isBlocked { return wantFlush() }
    if exchange.method != .head {
      exchange.pending.expectLongBody(adding: rest.count, upTo: exchange.forwardedWindowBytes)
      exchange.pending.append(rest)
    }
    bodyGrew(exchange)
  }

  /// Bytes were appended to `exchange.pending`.
  func bodyGrew(_ exchange: Exchange) {
    if let h2 {
      bodyChanged(exchange, h2)
      h2.resume(exchange)
      wantFlush()
    } else if let h1 {
      exchange.pending.takeUnsent(h1.send)
    }
  }

  func finish(_ exchange: Exchange, _ trailers: MessageStream.TrailersOut) {
    if let h1 {
      if !exchange.pending.isEmpty { bodyGrew(exchange) }
      return h1.finish(trailers)
    }
    exchange.didFinish = true
    exchange.trailersOut = trailers
    bodyGrew(exchange)
  }

  func reset(_ exchange: Exchange, _ code: H2Error) {
    exchange.didFinish = true
    if let h1 { return h1.abort() }
    h2?.reset(exchange, code)
    wantFlush()
  }

  func consumed(_ exchange: Exchange, _ count: Int) {
    if let h2 {
      h2.consumed(exchange, count)
    } else {
      exchange.unconsumed = max(0, exchange.unconsumed - count)
    }
    wantFlush()
  }
}
