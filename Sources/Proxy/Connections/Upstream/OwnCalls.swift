import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdTelemetry

/// Gives the calls of a `Client` their routes, so that a proxy's own calls use the same members as those of its clients.
package final class OwnCalls: CallRouter {
  package var settings: ClientSettings
  private let members: UpstreamMembers
  private let lane: Lane
  private let onlyMember: EndpointTable.ID?
  private var routes: ObjectTable<MemberRoute> = ObjectTable()

  private final class Request: RoutedRequest {
    let rpc: RPC
    let lane: Lane
    var onStall: (() -> Void)?

    init(_ rpc: RPC, _ lane: Lane) { (self.rpc, self.lane) = (rpc, lane) }
    var namesUser: Bool { rpc.options.metadata.claimedUser != nil }
    func open(on connection: UpstreamConnection) -> Bool { rpc.open(on: connection) }
    func refused(_ refusal: MemberRoute.Refusal) { rpc.unreachable(refusal.status) }
    var expectedReply: ExpectedReply? { onStall == nil ? .other : .events }
    /// The mirror's reads may be large.
    var mitigation: Mitigation? {
      onStall != nil || rpc.isUnansweredRead ? .move(lane == .mirror ? .lastingStall : .stall) : nil
    }
    func move() { (onStall ?? rpc.reopen)() }
  }

  /// - Parameter settings: for the user, the limits of messages and `connectWait`. Its endpoints and TLS are not used.
  package init(
    _ members: UpstreamMembers, _ settings: ClientSettings, lane: Lane = .calls,
    onlyMember: EndpointTable.ID? = nil
  ) {
    self.members = members
    self.settings = settings
    self.settings.restoresErrorCodes = true
    self.lane = lane
    self.onlyMember = onlyMember
  }

  package var loop: EventLoop { members.loop }
  package var endpointCount: Int { onlyMember == nil ? members.pools.count : 1 }
  package var isClosed: Bool { members.waiting.isClosed }
  package var hasReady: Bool { members.hasConnected }
  package var endpointFailures: [EndpointFailure] { [] }
  package var reasonToWait: String { members.waiting.lastReason }

  package func open(_ call: RPC) {
    let route: MemberRoute = MemberRoute(
      members, wait: members.settings.connectWait.map { settings.connectWait ?? $0 }, onlyMember: onlyMember)
    exchange(&routes[ObjectIdentifier(call)], with: route)?.end()
    route.send(Request(call, lane))
  }

  /// Calls `reopen` when the member of this watch has stalled, and another one responds. Returns the watch's route.
  package func monitor(_ watch: RPC, reopen: @escaping () -> Void) -> MemberRoute? {
    guard let route = routes[ObjectIdentifier(watch)], let request = route.request as? Request else {
      return nil
    }
    request.onStall = reopen
    route.expectNothing()
    route.expect(.events)
    return route
  }

  package func forget(_ call: RPC) { routes.removeValue(forKey: ObjectIdentifier(call))?.end() }

  /// The connections are not its own.
  package func close() {}
}

extension ClientSettings.ConnectWait {
  /// For calls of the gRPC proxy and its clients.
  package static var forProxy: Self {
    Self(longest: Limits.GRPCProxy.connectWaitTime, duringOutage: Limits.GRPCProxy.outageWaitTime)
  }
}
