import EtcdBase
import EtcdHTTP

extension Exchange {
  private static let waitingPaths: Set<String> = [
    "/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/v3electionpb.Election/Observe",
    "/v3electionpb.Election/Campaign", "/v3lockpb.Lock/Lock", "/grpc.health.v1.Health/Watch", "/v3/watch",
    "/v3beta/watch", "/v3/lease/keepalive", "/v3beta/lease/keepalive", "/v3/election/observe",
    "/v3beta/election/observe", "/v3/election/campaign", "/v3beta/election/campaign", "/v3/lock/lock",
    "/v3beta/lock/lock",
  ]
  private static let peerStreams = "/raft/stream/".bytes

  /// True if a request may wait for events without a time limit.
  package var waitsForEvents: Bool {
    target.starts(with: Self.peerStreams) || Self.waitingPaths.contains(path) || isLongPoll
  }

  /// True if the request waits for a change of a v2 key. A quorum read never waits.
  package var isLongPoll: Bool {
    guard method == .get, let query = query.map({ Query($0.bytes) }) else { return false }
    func isSet(_ name: String) -> Bool { (try? query[name].map(GoNumber.bool)) == true }
    return isSet("wait") && !isSet("quorum")
  }
}
