import EtcdBase
import EtcdEvent
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

// What a leader does with leases, for its own clients and for those of its followers.

extension Proposer {
  /// Renews leases here. `done` gets their times to live, 0 for an unknown lease; or nil if this member does not lead.
  ///
  /// A leader that was suspended may have been replaced. The new leader counts a lease's time from its election and would not keep a
  /// promise made here. So this member first confirms, as for a read, that it still leads.
  package func renewOnceConfirmed(_ leases: [Int64], _ done: @escaping ([Int64]?) -> Void) {
    confirmLeadership { [unowned self] failure in
      done(failure == nil ? try? leases.map { try renew(LeaseID($0)) ?? 0 } : nil)
    }
  }

  /// Looks at a lease as leader. `done` gets nil for an unknown one; `failed` is called if this member does not lead.
  package func timeToLive(
    _ request: LeaseTimeToLiveRequest, _ state: StateMachine, _ loop: EventLoop, failed: @escaping () -> Void,
    _ done: @escaping (EncodedLease?) -> Void
  ) {
    let lessor: Lessor = state.lessor
    let look: (RPCStatus?) -> Void = { failure in
      guard failure == nil, lessor.isPrimary else { return failed() }
      guard let lease = lessor.state(of: LeaseID(request.id), now: loop.now) else { return done(nil) }
      let times = LeaseTimeToLiveResponse(
        id: request.id, ttl: max(0, lease.remaining), grantedTTL: lease.grantedTTL)
      done(EncodedLease(times, keysIn: request.keys ? state.store : nil))
    }
    // A new leader may not have applied the grant yet. Only a read index proves that the lease does not exist.
    if lessor.state(of: LeaseID(request.id), now: loop.now) == nil { awaitReadIndex(look) } else { look(nil) }
  }

  /// A random-looking ID, positive as etcd's are.
  package func newLeaseID() -> Int64 {
    while true {
      let id = Int64(bitPattern: nextRequestID() & (1 << 63 - 1))
      if id != 0 { return id }
    }
  }
}
