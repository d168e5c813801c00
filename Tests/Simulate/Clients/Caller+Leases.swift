import EtcdBase
import EtcdWire

// Requests for leases, whose replies are checked.
extension Caller {
  /// - Parameter id: 0 lets the cluster choose.
  func grant(ttl: Int64, id: Int64 = 0) -> Reply<Int64> {
    let (reply, attempt): (Reply<LeaseGrantResponse>, _) = call(
      "Lease/LeaseGrant", LeaseGrantRequest(ttl: ttl, id: id))
    let window = truth.window(of: attempt)
    switch reply {
    case .success(let response):
      expect(
        response.ttl == max(ttl, truth.minimumTTL),
        "\(attempt) asks for a TTL of \(ttl) and gets \(response.ttl)")
      expect(
        truth.explains(window) { $0.leases[response.id]?.grantIndex ?? 0 > attempt.floor },
        "\(attempt) gets a lease that was not granted")
      let granted = window.first { truth.steps[$0].state.leases[response.id]?.grantIndex ?? 0 > attempt.floor }
      truth.leases.promised(response.id, ttl: response.ttl, to: attempt, in: (granted ?? 0)...window.upperBound)
    case .failure(let failure):
      if id != 0 { truth.leases.grantFailed(id, with: failure, attempt) }
      truth.checkRefusal(failure, of: attempt, in: window) { state throws(State.Refusal) in
        if state.leases[id] != nil { throw .leaseExists }
      }
    }
    return reply.map(\.id)
  }

  func revoke(_ id: Int64, timeout: TimeSpan = .seconds(5)) -> Failure? {
    truth.leases.willRevoke(id)
    let (reply, attempt): (Reply<LeaseRevokeResponse>, _) = call(
      "Lease/LeaseRevoke", LeaseRevokeRequest(id: id), timeout: timeout)
    let window = truth.window(of: attempt)
    guard let failure = reply.failure else {
      expect(
        truth.explains(window) { $0.leases[id] == nil }, "\(attempt) revokes lease \(id) without an effect")
      truth.leases.revocationEnded(id)
      return nil
    }
    if failure.meansUnexecuted || State.Refusal(rawValue: failure.message) != nil {
      truth.leases.revocationEnded(id)
    }
    truth.checkRefusal(failure, of: attempt, in: window) { state throws(State.Refusal) in
      _ = try state.revoke(id)
    }
    return failure
  }

  /// Revokes a lease, and grants its ID again without waiting. A leader appends both in this order, so nothing may end the new lease early.
  func replace(_ id: Int64, ttl: Int64) {
    truth.leases.willReplace(id)
    let revocation = start("Lease/LeaseRevoke", LeaseRevokeRequest(id: id), timeout: .seconds(5))
    _ = grant(ttl: ttl, id: id)
    if (finish(revocation) as Reply<LeaseRevokeResponse>).failure?.blamesEndpoint == true {
      truth.leases.willRevoke(id)
    }
  }

  /// Renews a lease on a keep-alive stream, which is opened if necessary. Returns false if the lease is gone.
  func renew(_ id: Int64, on stream: inout Stream?, timeout: TimeSpan) -> Reply<Bool> {
    let open = stream.flatMap { $0.isOver ? nil : $0 } ?? open("Lease/LeaseKeepAlive")
    stream = open
    let attempt = Attempt(by: name, at: endpoint, token: nil, timeout: nil)
    open.send(LeaseKeepAliveRequest(id: id))
    wait(atMost: timeout) { open.hasMessage || open.isOver }
    guard let response: LeaseKeepAliveResponse = open.takeMessage() else {
      open.cancel()
      say("\(attempt): the renewal of \(id) fails: \(open.failure?.description ?? "")")
      return .failure(open.failure ?? Failure(.broken))
    }
    say("\(attempt): the renewal of \(id) returns \(response.ttl)")
    expect(response.id == id, "\(attempt) renews lease \(id), and gets a reply for \(response.id)")
    guard response.ttl > 0 else {
      truth.checkGone(id, attempt)
      return .success(false)
    }
    // A shared renewal can be a third of the longest TTL old.
    let first =
      endpoint.traits.shares ? truth.index(at: now - .seconds(LeaseClient.longestTTL / 3 + 1)) : attempt.floor
    let window = min(first, attempt.floor)...truth.index
    truth.leases.promised(id, ttl: response.ttl, to: attempt, in: window)
    expect(
      truth.explains(window) { $0.leases[id]?.hasCheckpoint == false },
      "\(attempt) renews lease \(id), which keeps its checkpoint")
    counts.add("renewals")
    return .success(true)
  }

  func inspect(_ id: Int64) -> Failure? {
    let (reply, attempt): (Reply<LeaseTimeToLiveResponse>, _) = call(
      "Lease/LeaseTimeToLive", LeaseTimeToLiveRequest(id: id, keys: true))
    if let response = reply.value { truth.check(response, ofLease: id, attempt) }
    return reply.failure
  }

  func listLeases() -> Failure? {
    // Without this, a member that has lost its leader lists the leases that it knows.
    let former = exchange(&requiresLeader, with: true)
    defer { requiresLeader = former }
    let (reply, attempt): (Reply<LeaseLeasesResponse>, _) = call("Lease/LeaseLeases", LeaseLeasesRequest())
    guard let listed = reply.value.map({ Set($0.leases.map(\.id)) }), !endpoint.traits.isIsolated else {
      return reply.failure
    }
    let window = truth.window(of: attempt)
    expect(
      truth.explains(window) { Set($0.leases.keys) == listed },
      "\(attempt): no state in \(truth.describe(window)) has the leases \(listed)")
    return nil
  }

}
