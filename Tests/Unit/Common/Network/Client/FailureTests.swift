import EtcdBase
import EtcdWire
import Testing

@testable import EtcdInternalClient

@Suite struct FailureTests {
  @Test func `etcd's own texts are printed bare, others with their code, a deadline as Go's context`() {
    #expect(RPCFailure(.compacted).description == "etcdserver: mvcc: required revision has been compacted")
    let closing = RPCFailure(RPCStatus(.unavailable, "transport is closing"))
    #expect(closing.description == "rpc error: code = Unavailable desc = transport is closing")
    let late = RPCFailure(RPCStatus(.deadlineExceeded, "latest balancer error: x"), isPastDeadline: true)
    #expect(late.description == "context deadline exceeded")
  }

  @Test func `a write is repeated only where no member was reached`() {
    let closing = RPCFailure(RPCStatus(.unavailable, "transport is closing"))
    #expect(RetryPolicy.repeatable.allows(closing))
    #expect(!RetryPolicy.once.allows(closing))
    #expect(RetryPolicy.once.allows(RPCFailure(RPCStatus(.unavailable, "there is no connection available"))))
    #expect(!RetryPolicy.repeatable.allows(RPCFailure(.compacted)))
    #expect(RetryPolicy.repeatable.allows(RPCFailure(.noLeader)))
  }

  @Test func `a request is repeatable only if a second execution does no harm`() {
    #expect(EtcdRPC.range.policy(RangeRequest()) == .repeatable)
    #expect(EtcdRPC.put.policy(PutRequest()) == .once)
    #expect(EtcdRPC.leaseGrant.policy(LeaseGrantRequest(ttl: 5)) == .repeatable)
    #expect(EtcdRPC.leaseGrant.policy(LeaseGrantRequest(ttl: 5, id: 1)) == .once)
    #expect(EtcdRPC.leaseRevoke.policy(LeaseRevokeRequest(id: 1)) == .once)
    #expect(EtcdRPC.alarm.policy(AlarmRequest(action: .get)) == .repeatable)
    #expect(EtcdRPC.alarm.policy(AlarmRequest(action: .deactivate)) == .once)
    #expect(EtcdRPC.moveLeader.policy(MoveLeaderRequest()) == .once)
  }
}
