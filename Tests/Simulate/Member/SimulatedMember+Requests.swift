import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

// Clients' requests, as the server's services pass them to the replica.

/// Waits for the replica in the name of a client's operation.
private final class OperationCaller: ReplicaCaller {
  private let member: SimulatedMember
  private let number: Int

  init(_ member: SimulatedMember, _ number: Int) {
    self.member = member
    self.number = number
  }

  func applied(_ result: ApplyResult) { member.world.answer(number, .applied(result), by: member.name) }
  func canRead() { member.serve(number) }
  func failed(_ status: RPCStatus) { member.world.answer(number, .failed(status), by: member.name) }
}

/// Reads for a proxy.
private final class RangeCaller: ReplicaCaller {
  private let work: (RPCStatus?) -> Void
  init(_ work: @escaping (RPCStatus?) -> Void) { self.work = work }
  func applied(_ result: ApplyResult) {}
  func canRead() { work(nil) }
  func failed(_ status: RPCStatus) { work(status) }
}

/// Runs a closure whether the proposal was applied or failed.
final class OwnCaller: ReplicaCaller {
  private let done: (Bool) -> Void
  init(_ done: @escaping (Bool) -> Void) { self.done = done }
  func applied(_ result: ApplyResult) { done(true) }
  func canRead() {}
  func failed(_ status: RPCStatus) { done(false) }
}

extension SimulatedMember {
  func begin(_ number: Int) {
    expect(!host.isWitness, "a client asks the witness \(name)")
    do throws(RPCStatus) { try begin(number, world.operations[number].request) } catch {
      world.answer(number, .failed(error), by: name)
    }
    wake()
  }

  private func begin(_ number: Int, _ request: Request) throws(RPCStatus) {
    let caller = OperationCaller(self, number)
    switch request {
    case .put(let put):
      try RequestChecks.check(put)
      try propose(.put(put), for: number, caller)
    case .delete(let delete):
      try RequestChecks.check(delete)
      try propose(.deleteRange(delete), for: number, caller)
    case .txn(let txn):
      try RequestChecks.check(txn, operationLimit: 128)
      if !txn.isReadOnly {
        try propose(.txn(txn), for: number, caller)
      } else if txn.isSerializable {
        serve(number)
      } else {
        try replica.read(caller, now: now)
      }
    case .range(let range):
      try RequestChecks.check(range)
      if range.serializable { serve(number) } else { try replica.read(caller, now: now) }
    case .compact(let revision):
      try propose(.compaction(CompactionRequest(revision: revision)), for: number, caller)
    case .grant(let grant): try propose(.leaseGrant(grant), for: number, caller)
    case .revoke(let lease): try propose(.leaseRevoke(LeaseRevokeRequest(id: lease)), for: number, caller)
    case .keepAlive(let lease): ask(LeaseQuery(LeaseID(lease), renews: true), for: number)
    case .timeToLive(let lease): ask(LeaseQuery(LeaseID(lease), renews: false), for: number)
    case .change(let change):
      try world.admin.check(change, on: self)
      try replica.propose(change, by: caller, now: now)
    case .moveLeader(let target):
      if !isLeader { throw .notLeader }
      replica.transferLeadership(to: MemberID(target), now: now) { _ in }
      world.answer(number, .done, by: name)
    }
  }

  private func propose(_ body: InternalRaftRequest.Body, for number: Int, _ caller: OperationCaller)
    throws(RPCStatus)
  {
    let requestID = replica.requestIDs.next()
    world.operations[number].requestID = requestID
    let request = InternalRaftRequest(body: body, header: RequestHeader(id: requestID))
    do throws(RPCStatus) { try replica.propose(request, by: caller, now: now) } catch {
      world.truth.refused(requestID)
      throw error
    }
  }

  // MARK: Reads

  /// Answers a read from the state as it is now.
  fileprivate func serve(_ number: Int) {
    do throws(RPCStatus) {
      switch world.operations[number].request {
      case .range(let range):
        var bytes = ByteWriter()
        try stateMachine.store.appendRangeResponse(range, header: header(), to: &bytes)
        guard let response = try? bytes.withUnsafeBytes({ try RangeResponse(decoding: $0) }) else {
          finding("\(name): a range is answered with bytes that are none")
        }
        world.answer(number, .range(response), by: name)
      case .txn(let txn):
        var none: [Change] = []
        let rules = TxnRules(skipsTopLevelRanges: false, needsReply: true)
        world.answer(
          number, .txn(try stateMachine.store.txn(txn, rules: rules, into: &none).response), by: name)
      default: break
      }
    } catch { world.answer(number, .failed(error), by: name) }
  }

  private func ask(_ query: LeaseQuery, for number: Int) {
    replica.ask([query]) { [unowned self] answers in
      switch answers[0] {
      case .alive(let ttl, _): world.answer(number, .lease(ttl: ttl, isFromLeader: isLeader), by: name)
      case .gone: world.answer(number, .lease(ttl: nil, isFromLeader: isLeader), by: name)
      case .unknown: world.answer(number, .failed(.timeout), by: name)
      }
    }
  }

  /// Reads a range for a proxy.
  func read(_ range: RangeRequest, _ done: @escaping (Result<RangeResponse, RPCStatus>) -> Void) {
    let caller = RangeCaller { [unowned self] status in
      if let status { return done(.failure(status)) }
      do throws(RPCStatus) {
        var response = try stateMachine.store.range(range)
        var header = header()
        header.revision = response.header?.revision ?? 0
        response.header = header
        done(.success(response))
      } catch { done(.failure(error)) }
    }
    if range.serializable { return caller.canRead() }
    do throws(RPCStatus) { try replica.read(caller, now: now) } catch { done(.failure(error)) }
    wake()
  }

  // MARK: The member about itself

  /// Name and, as leader of a new cluster, the version. As etcd 3.4: etcdserver/server.go, publish.
  func publishIfDue() {
    guard ticks % 5 == 0, node.lead != 0 else { return }
    if !isPublished, !isPublishing, world.plan.hasGoMembers || replica.isHistorySettled {
      isPublishing = true
      let record = MemberRecord(
        id: id, peerURLs: [], name: host.name, clientURLs: host.isWitness ? [] : ["http://\(host.name):2379"])
      put(path: MembershipPath.attributes(id), record.attributesJSON) { [unowned self] isDone in
        isPublishing = false
        isPublished = isDone
        if isDone { replica.history.beganServing() }
      }
    }
    if isLeader, stateMachine.membership.version == nil, !isSettingVersion {
      isSettingVersion = true
      put(path: MembershipPath.version, etcdAPIVersion + ".0") { [unowned self] _ in isSettingVersion = false }
    }
  }

  /// Gives the v2 tree keys of clients, which the digests cover and a witness must not keep.
  func writeV2KeyIfDue() {
    guard ticks % 100 == 0, isLeader, !world.isHealing, world.director == nil else { return }
    put(path: "/1/k\(world.random.below(3))", "\(name) at \(ticks)") { _ in }
  }

  private func put(path: String, _ value: String, _ done: @escaping (Bool) -> Void) {
    let requestID = replica.requestIDs.next()
    let request = V2Request(id: requestID, method: "PUT", path: path, val: value)
    do throws(RPCStatus) {
      try replica.propose(request.encoded(), id: requestID, by: OwnCaller(done), isOwn: true, now: now)
    } catch { done(false) }
  }
}
