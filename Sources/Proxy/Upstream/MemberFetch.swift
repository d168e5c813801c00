import EtcdBase
import EtcdEvent
import EtcdHTTP

/// A GET of the proxy itself to any member, over the connections that carry its clients' requests.
package final class MemberFetch: RoutedRequest, CallHandler {
  package enum Event {
    case began(status: Int, HeaderList)
    case body(UnsafeRawBufferPointer)
    /// The last event. False: the reply is not complete, or there is none.
    case ended(isComplete: Bool)
  }

  package let lane: Lane = .pages
  package var isServedByLearner: Bool { true }
  private let route: MemberRoute
  private let path: String
  private let headers: HeaderList
  private let authority: String?
  private let onEvent: (Event) -> Void
  private var call: EtcdHTTP.Call?
  private var timer: Timer?
  /// The reply's head has come.
  private var hasBegun = false
  private var isOver = false

  /// Keep the fetch until its last event, which never comes before `init` returns.
  ///
  /// - Parameters:
  ///   - authority: the `Host` of the request; nil for the member's own.
  ///   - timeout: for the whole reply; nil for a stream without an end.
  package init(
    _ members: UpstreamMembers, _ path: String, _ headers: HeaderList, authority: String? = nil,
    timeout: TimeSpan?,
    _ onEvent: @escaping (Event) -> Void
  ) {
    route = MemberRoute(members)
    self.path = path
    self.headers = headers
    self.authority = authority
    self.onEvent = onEvent
    if let timeout {
      timer = Timer(members.loop, after: timeout) { [weak self] in
        if let pool = self?.route.pool { members.probeSoon(pool.id) }
        self?.finish(isComplete: false)
      }
    }
    // Posted: a free connection would call back from here.
    members.loop.post { [weak self] in
      if let self, !isOver { route.send(self) }
    }
  }

  private func finish(isComplete: Bool) {
    guard !isOver else { return }
    cancel()
    onEvent(.ended(isComplete: isComplete))
  }

  /// Ends the call without further events.
  package func cancel() {
    isOver = true
    timer = nil
    route.end()
    call.take()?.cancel()
  }

  // MARK: The member

  package func open(on connection: UpstreamConnection) -> Bool {
    call = connection.get(path, headers, authority: authority, self)
    return call != nil
  }

  package func refused(_ refusal: MemberRoute.Refusal) { finish(isComplete: false) }

  package func callBegan(_ call: EtcdHTTP.Call) {
    guard call === self.call else { return }
    guard route.accepts(call) else {
      self.call.take()?.cancel()
      return route.cameBack(isWhole: true)
    }
    hasBegun = true
    onEvent(.began(status: call.status, call.headers))
  }

  package func callBody(_ call: EtcdHTTP.Call, _ bytes: UnsafeRawBufferPointer) {
    call.consumed(bytes.count)
    if call === self.call { onEvent(.body(bytes)) }
  }

  package func callEnded(_ call: EtcdHTTP.Call) { if call === self.call { finish(isComplete: true) } }

  package func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    self.call = nil
    hasBegun ? finish(isComplete: false) : route.callFailed(failure, isWhole: true, onlyReads: true)
  }
}
