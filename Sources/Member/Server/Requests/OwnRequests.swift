import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Passes the member's own requests to the replica.
final class OwnRequests: Proposer {
  let replica: Replica
  let loop: EventLoop

  init(_ replica: Replica, loop: EventLoop) {
    self.replica = replica
    self.loop = loop
  }

  var releases: ClusterReleases { replica.releases }
  var requestTimeout: TimeSpan { replica.options.requestTimeout }
  func nextRequestID() -> UInt64 { replica.requestIDs.next() }

  // MARK: Writes

  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void) {
    do throws(RPCStatus) {
      try requireReaders(body)
      try replica.proposeOwn(body, id: replica.requestIDs.next(), by: ProposalCallback(done), now: loop.now)
    } catch { done(.failed(error)) }
  }

  /// Refuses an entry that a member could not read.
  func requireReaders(_ body: InternalRaftRequest.Body) throws(RPCStatus) {
    if let refusal = releases.refusal(of: EntryKind(body)) {
      throw RPCStatus(.failedPrecondition, "etcdserver: \(refusal)")
    }
  }

  /// Proposes a request of the v2 API. Requests that the log does not accept or apply in time fail with v2's code for it.
  /// As etcd 3.4: etcdserver/v2_server.go, processRaftRequest.
  func propose(_ request: V2Request, isOwn: Bool, _ done: @escaping (V2Outcome) -> Void) {
    if let refusal = releases.refusal(of: EntryKind(request)) {
      // Not a server error: Go's client hides the text of those, and tries the next member.
      return done(.failure(V2Error(.rootIsReadOnly, cause: refusal)))
    }
    var request = request
    request.id = nextRequestID()
    let data = request.encoded()
    if data.count > replica.options.maxRequestBytes, !isOwn {
      return done(.failure(V2Error(.raftInternal, cause: RPCStatus.requestTooLarge.message)))
    }
    let caller: ProposalCallback = ProposalCallback { result in
      switch result {
      case .v2(let outcome): done(outcome)
      case .failed(let status): done(.failure(V2Error(.raftInternal, cause: status.message)))
      default: done(.done)
      }
    }
    do throws(RPCStatus) {
      try replica.propose(data, id: request.id, by: caller, isOwn: true, now: loop.now)
    } catch { caller.failed(error) }
  }

  /// Proposes a change of members.
  func propose(_ change: ConfChange, _ done: @escaping (ApplyResult) -> Void) {
    do throws(RPCStatus) { try replica.propose(change, by: ProposalCallback(done), now: loop.now) } catch {
      done(.failed(error))
    }
  }

  // MARK: Reads

  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void) {
    do throws(RPCStatus) { try replica.read(ReadCallback(done), now: loop.now) } catch { done(error) }
  }

  /// Waits until everything committed by now is applied here. `done` gets false after a second.
  func whenAppliedSoFar(_ done: @escaping (Bool) -> Void) { replica.whenApplied(now: loop.now, done) }

  // MARK: Leases

  var canAskLeader: Bool { replica.canAskLeader }
  func ask(_ queries: [LeaseQuery], _ done: @escaping ([LeaseAnswer]) -> Void) { replica.ask(queries, done) }

  func renewAlone(_ lease: LeaseID) -> LeaseAnswer {
    replica.isOnlyVoter ? replica.answer([LeaseQuery(lease, renews: true)], now: loop.clock)[0] : .unknown
  }
}

/// Calls back with a proposal's result. Most requests need none: their `ServerCall` is the replica's caller itself.
final class ProposalCallback: ReplicaCaller {
  private let done: (ApplyResult) -> Void
  init(_ done: @escaping (ApplyResult) -> Void) { self.done = done }
  func applied(_ result: ApplyResult) { done(result) }
  func canRead() {}
  func failed(_ status: RPCStatus) { done(.failed(status)) }
}

/// Calls back when a read may be served, or with the reason why not.
private final class ReadCallback: ReplicaCaller {
  private let done: (RPCStatus?) -> Void
  init(_ done: @escaping (RPCStatus?) -> Void) { self.done = done }
  func applied(_ result: ApplyResult) {}
  func canRead() { done(nil) }
  func failed(_ status: RPCStatus) { done(status) }
}
