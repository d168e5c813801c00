import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// Reads a range page by page.
package struct RangeReader {
  private let invocation: Invocation
  package private(set) var pager: RangePager
  private var mayStream: Bool
  private var chunks: RangeChunks?

  /// - Parameter streams: after the first page, the rest comes by `RangeStream`. Pages go on where the member lacks it, or the stream
  ///   breaks.
  package init(_ invocation: Invocation, _ pager: RangePager, streams: Bool = false) {
    self.invocation = invocation
    self.pager = pager
    mayStream = streams
  }

  /// Returns the next page, or nil after the last. Each page has the full `--command-timeout`.
  package mutating func next(keysOnly: Bool = false) throws(Failure) -> RangeResponse? {
    let client = try invocation.client()
    if let chunk: RangeResponse = nextChunk(client) { return chunk }
    let deadline = invocation.deadline
    while var request = pager.request {
      if keysOnly { request.keysOnly = true }
      let result = invocation.loop.wait { done in
        client.call(EtcdRPC.range, request, deadline: deadline, receiveBytes: pager.receiveBytes, done)
      }
      switch result {
      case .success(let reply):
        pager.took(reply)
        return reply
      case .failure(let failure): try recover(from: failure, until: deadline)
      }
    }
    return nil
  }

  private mutating func nextChunk(_ client: Client) -> RangeResponse? {
    guard mayStream, pager.hasFirst, let rest: RangeRequest = pager.rest else { return nil }
    chunks = chunks ?? RangeChunks(rest, client)
    while case .success(var chunk?)? = chunks?.next(until: invocation.deadline) {
      if chunk.header == nil, chunk.kvs.isEmpty { continue }
      chunk.more = chunk.header == nil
      pager.took(chunk)
      return chunk
    }
    (mayStream, chunks) = (false, nil)
    return nil
  }

  private mutating func recover(from failure: RPCFailure, until deadline: Instant) throws(Failure) {
    if failure.status.code == .resourceExhausted, failure.status.message.contains("larger than max"),
      pager.wasTooLarge()
    {
      return
    }
    // A serializable read may reach a member that is behind the revision of the first page. Try again after a pause, at
    // the next endpoint.
    let loop = invocation.loop
    if pager.hasFirst, failure.means(.futureRevision), loop.now + Limits.Etcdctl.behindRetryInterval < deadline
    {
      return loop.pause(Limits.Etcdctl.behindRetryInterval)
    }
    throw Failure(.error, failure.explained)
  }
}
