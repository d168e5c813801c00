import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// The requests that wait until a member is connected, oldest first.
final class WaitingRoutes {
  /// Why the last attempt to connect failed.
  var lastReason: String = "no endpoint was tried"
  private(set) var isClosed: Bool = false
  private unowned let members: UpstreamMembers
  private var routes: [MemberRoute] = []
  private lazy var timer: Timer = Timer(members.loop) { [unowned self] in refuseLate() }

  init(_ members: UpstreamMembers) { self.members = members }

  func add(_ route: MemberRoute) {
    guard !isClosed, routes.count < Limits.Client.waitingCalls else {
      let status: RPCStatus =
        isClosed
        ? RPCStatus(.connectionLost) : RPCStatus(.resourceExhausted, "too many calls wait for a connection")
      return members.loop.post { route.refuse(.unreachable(status)) }
    }
    assert(route.wait != nil && route.pool == nil, "a request waits although it has a member")
    route.waitingSince = route.waitingSince ?? members.now
    routes.append(route)
    if !timer.isRunning { timer.every(.milliseconds(100)) }
  }

  func remove(_ route: MemberRoute) {
    route.waitingSince = nil
    routes.removeAll { $0 === route }
  }

  /// A member is connected. Routes that cannot use it wait on.
  func resume() {
    for route in exchange(&routes, with: []) where route.waitingSince != nil {
      route.resume()
      if route.pool != nil { route.waitingSince = nil }
    }
  }

  private func refuseLate() {
    if !members.hasConnected { members.outage.unanswered() }
    let isOutage: Bool = members.outage.isOn
    let late: [MemberRoute] = routes.filter { route in
      guard let since = route.waitingSince, let wait = route.wait else { return false }
      return members.now - since >= (isOutage ? wait.duringOutage : wait.longest)
    }
    for route in late { route.waitingSince = nil }
    routes.removeAll { $0.waitingSince == nil }
    if routes.isEmpty { timer.cancel() }
    for route in late {
      route.refuse(.unreachable(.outage(lastReason, endpointCount: members.endpoints.count)))
    }
  }

  func close() {
    isClosed = true
    timer.cancel()
  }
}
