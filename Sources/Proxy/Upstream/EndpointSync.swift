import Base
import Client
import Event
import Wire

/// Replaces a gRPC proxy's endpoints by the members' client URLs, again and again.
///
/// As etcd 3.5: client/v3/client.go, autoSync and Sync.
final class EndpointSync {
  private let client: Client
  private let log: Log
  private let replace: ([ClusterMember]) -> Void
  private let interval: TimeSpan
  private var timer: Timer?

  /// Nil if `interval` is zero.
  init?(
    _ members: UpstreamMembers, every interval: TimeSpan, log: Log,
    _ replace: @escaping ([ClusterMember]) -> Void
  ) {
    guard interval > .zero else { return nil }
    client = Client(OwnCalls(members, ClientSettings(endpoints: [])))
    self.log = log
    self.replace = replace
    self.interval = interval
    timer = Timer(client.loop, after: interval) { [unowned self] in fetch() }
  }

  private func fetch() {
    let deadline = client.loop.now + Limits.GRPCProxy.connectWaitTime
    client.call(EtcdRPC.memberList, MemberListRequest(linearizable: true), deadline: deadline) {
      [weak self] result in
      guard let self else { return }
      timer?.once(after: interval)
      switch result {
      // Learners serve hardly any call. A member that has not started yet has no name.
      case .success(let reply): replace(reply.members.filter { !$0.isLearner && !$0.name.isEmpty })
      case .failure(let failure):
        log(.warning, "Auto sync endpoints failed.", LogField("error", "\(failure)"))
      }
    }
  }
}
