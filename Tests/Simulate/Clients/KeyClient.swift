import EtcdBase
import EtcdWire

/// Reads and writes keys over gRPC or JSON, one request at a time.
final class KeyClient {
  private let caller: Caller
  private let usesJSON: Bool = chance.oneIn(4)

  init(_ name: String) {
    let usesLeasing = world.plan.usesLeasing
    caller = Caller(name) { [usesJSON] in
      $0.traits.usesLeasing == usesLeasing && ($0.traits.servesHTTP || !usesJSON)
    }
    caller.requiresLeader = chance.oneIn(4)
  }

  func run() {
    while world.hasTraffic {
      caller.user = world.user(replacing: caller.user)
      if let failure = step() { caller.recover(from: failure) } else if chance.oneIn(60) { caller.failOver() }
      // Mostly a steady pace, and now and then a burst.
      caller.wait(atMost: chance.span(upTo: chance.oneIn(4) ? .milliseconds(1) : world.plan.clientPause * 2))
    }
    caller.disconnect()
  }

  private func step() -> Failure? {
    let traits = caller.endpoint.traits
    if chance.oneIn(150), !traits.isIsolated {
      return caller.compact(at: max(1, truth.state.revision - Int64(chance.below(30))))
    }
    if chance.oneIn(150), !traits.isIsolated, !traits.isReadOnly, !traits.usesLeasing {
      return raceWithCompaction()
    }
    if chance.oneIn(40), !traits.usesLeasing {
      return caller.stream(
        RangeRequest(
          key: Keys.all.start, rangeEnd: Keys.all.end, limit: Int64(chance.below(4)),
          serializable: chance.oneIn(3))
      ).failure
    }

    // The expiry of a lease would bypass the leasing protocol.
    let requests = RandomRequests(leases: traits.isIsolated || traits.usesLeasing ? [] : world.recentLeases)
    let request =
      traits.hasMirror && chance.oneIn(4)
      ? requests.serializableTransaction()
      : traits.isReadOnly && !chance.oneIn(30) ? requests.read() : requests.any()
    let timeout =
      chance.oneIn(30)
      ? chance.span(upTo: .milliseconds(10))
      : .milliseconds(500) + chance.span(upTo: .seconds(chance.among(5, 25)))
    let reply = caller.run(request, asJSON: usesJSON && traits.servesHTTP, timeout: timeout)
    expect(
      request.onlyReads || !traits.isReadOnly || reply.value == nil,
      "the readonly proxy \(caller.endpoint.name) accepts a write")
    return reply.failure
  }

  /// The transaction reads a revision that exists when it arrives, and is compacted before it is applied.
  private func raceWithCompaction() -> Failure? {
    let revision = truth.state.revision
    let compaction = caller.start("KV/Compact", CompactionRequest(revision: revision), timeout: .seconds(5))
    defer { compaction.cancel() }
    let operations: [RequestOp.Request] = [
      .requestRange(RangeRequest(key: Keys.random(), revision: revision - 1)),
      .requestPut(PutRequest(key: Keys.random(), value: Values.next())),
    ]
    return caller.run(TxnRequest(success: operations.map { RequestOp(request: $0) })).failure
  }
}
