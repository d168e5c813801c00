import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// One call of `RangeStream`. It receives only while `next` waits, so that a slow reader of the output slows the member.
package final class RangeChunks {
  private let loop: EventLoop
  private var rpc: RPC?
  private var received: ArraySlice<Result<RangeResponse?, RPCFailure>> = []

  package init(_ request: RangeRequest, _ client: Client, deadline: Instant? = nil) {
    loop = client.loop
    rpc = client.open(
      EtcdRPC.rangeStream, RPCOptions(deadline: deadline),
      onMessage: { [unowned self] message in
        let chunk: Result<RangeStreamResponse, RPCFailure> = Client.decode(Bytes(message))
        received.append(chunk.map { $0.rangeResponse ?? RangeResponse() })
      }, onEnd: { [unowned self] in received.append($0.map { .failure($0) } ?? .success(nil)) })
    rpc?.send(request)
    rpc?.finish()
  }

  deinit { rpc?.cancel() }

  /// The next chunk; nil after the last one.
  func next(until deadline: Instant? = nil) -> Result<RangeResponse?, RPCFailure> {
    let timer: Timer? = deadline.map { deadline in
      Timer(loop, after: max(.zero, deadline - loop.clock)) { [unowned self] in
        received.append(.failure(RPCFailure(.contextDeadlineExceeded, isPastDeadline: true)))
      }
    }
    withExtendedLifetime(timer) { loop.turn { !received.isEmpty } }
    return received.removeFirst()
  }

  /// All chunks as one reply.
  package func merged() throws(Failure) -> RangeResponse {
    var pairs: [KeyValue] = []
    var last: RangeResponse = RangeResponse()
    while let chunk: RangeResponse = try next().reply() {
      pairs += chunk.kvs
      last = chunk
    }
    last.kvs = pairs
    return last
  }
}
