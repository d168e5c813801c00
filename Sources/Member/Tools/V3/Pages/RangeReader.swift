import Base
import CLI
import Client
import Event
import Wire

/// Reads a range page by page.
final class RangeReader {
  private(set) var pager: RangePager
  private let invocation: Invocation

  init(_ invocation: Invocation, _ pager: RangePager) {
    self.invocation = invocation
    self.pager = pager
  }

  /// Returns the next page, or nil after the last. Each page has the full `--command-timeout`.
  func next(keysOnly: Bool = false) throws(Failure) -> RangeResponse? {
    let client = try invocation.client()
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

  private func recover(from failure: RPCFailure, until deadline: Instant) throws(Failure) {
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
