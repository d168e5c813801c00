import Base
import Client
import Event
import Wire

/// Reads a range page by page.
final class RangeReader {
  struct Page {
    /// The header of this page's reply.
    var header: ResponseHeader?
    var pairs: [KeyValue]
  }

  private(set) var pager: RangePager
  private let invocation: Invocation

  init(_ invocation: Invocation, _ pager: RangePager) {
    self.invocation = invocation
    self.pager = pager
  }

  /// Returns the next page, or nil after the last. Each page has the full `--command-timeout`.
  func next(keysOnly: Bool = false) throws(Failure) -> Page? {
    let client = try invocation.client()
    let deadline = invocation.deadline
    while var request = pager.request {
      if keysOnly { request.keysOnly = true }
      let query = request
      let limit = pager.receiveBytes
      let result = invocation.wait { done in
        client.call(EtcdRPC.range, query, deadline: deadline, receiveBytes: limit, done)
      }
      switch result {
      case .success(let reply):
        pager.took(reply)
        return Page(header: reply.header, pairs: reply.kvs)
      case .failure(let failure): try recover(from: failure, until: deadline)
      }
    }
    return nil
  }

  private func recover(from failure: RPCFailure, until deadline: Instant) throws(Failure) {
    if failure.status.code == .resourceExhausted, failure.status.message.contains("larger than max"),
      pager.wasTooLarge()
    {
      return
    }
    // A serializable read may reach a member that is behind the revision of the first page. Try again after a pause, at
    // the next endpoint.
    let loop = invocation.loop
    if pager.isPinned, failure.means(.futureRevision), loop.now + Limits.Etcdctl.behindRetryInterval < deadline
    {
      let timer = Timer(loop) {}
      let end = loop.now + Limits.Etcdctl.behindRetryInterval
      timer.once(after: Limits.Etcdctl.behindRetryInterval)
      while loop.now < end { loop.turn(waits: true) }
      return
    }
    throw Failure(.error, failure.explained)
  }
}
