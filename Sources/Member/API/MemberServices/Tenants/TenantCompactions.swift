import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

/// Writes the tenants' compaction records, and compacts the store as far as `HistoryClaims` allows.
final class TenantCompactions {
  private let member: MemberContext
  private let store: Store
  private let usage: TenantUsage
  /// No registration begins before this time. Nil while one is in progress.
  private var nextRegistration: Instant?

  init(_ member: MemberContext, _ usage: TenantUsage) {
    (self.member, store, self.usage, nextRegistration) = (
      member, member.stateMachine.store, usage, member.loop.now
    )
  }

  /// Call it after a read index. `done` gets nil once the record is replicated.
  func compact(
    _ prefix: Bytes, to revision: Int64, among prefixes: [Bytes], _ done: @escaping (RPCStatus?) -> Void
  ) {
    guard revision <= store.currentRevision else { return done(.futureRevision) }
    guard revision > CompactionRecord.revision(of: prefix, in: store) ?? 0 else { return done(.compacted) }
    member.proposer.proposeOwn(.txn(CompactionRecord.raise(prefix, to: revision, seen: store.currentRevision)))
    { [self] result in
      switch result {
      case .txn(let reply) where reply.succeeded:
        compactStore(after: revision, among: prefixes + [prefix]) { done(nil) }
      case .txn: done(.compacted)
      case .failed(let status): done(status)
      default: done(.timeout)
      }
    }
  }

  /// The next compaction of any tenant makes up for a failure here.
  private func compactStore(after revision: Int64, among prefixes: [Bytes], _ done: @escaping () -> Void) {
    let claims = HistoryClaims(store, configured: prefixes + usage.configured)
    let (target, removals) = (claims.target(after: revision), claims.obsolete.map(\.removal))
    if !removals.isEmpty {
      propose(.txn(TxnRequest(success: removals)), to: "delete the records of removed tenants") { _ in }
    }
    guard let target else { return done() }
    propose(.compaction(CompactionRequest(revision: target)), to: "compact the store for tenants") { _ in done()
    }
  }

  // MARK: Registration

  /// Gives records to the prefixes that lack one, so that every member respects their history, even while their proxies are down.
  ///
  /// A member that serves another tenants file deletes the record of an empty prefix. It is written again only when there are keys.
  func register(_ accounts: [PrefixAccount]) {
    guard let next = nextRegistration, member.loop.now >= next, member.stateMachine.alarms.active().isEmpty
    else { return }
    let missing = accounts.filter { $0.record == nil && ($0.keys > 0 || !$0.wasRegistered) }.map(\.prefix)
      .filter { CompactionRecord.revision(of: $0, in: store) == nil }
    guard !missing.isEmpty else { return }
    nextRegistration = nil
    register(missing[...], removing: HistoryClaims(store, configured: usage.configured).obsolete)
  }

  private func register(_ prefixes: ArraySlice<Bytes>, removing obsolete: [CompactionRecord]) {
    let room = Limits.Ledger.prefixes - CompactionRecord.count(in: store) + obsolete.count
    let added = prefixes.prefix(max(0, min(room, Limits.Ledger.recordsPerEntry)))
    let operations = obsolete.map(\.removal) + added.map { CompactionRecord.put($0, 0) }
    guard !operations.isEmpty else {
      if !prefixes.isEmpty {
        member.log.paced()?(
          .warning,
          "cannot register more than \(Limits.Ledger.prefixes) tenants: delete the keys of removed ones")
      }
      return endRegistration(isComplete: prefixes.isEmpty)
    }
    propose(.txn(TxnRequest(success: operations)), to: "register tenants") { [self] isDone in
      isDone ? register(prefixes.dropFirst(added.count), removing: []) : endRegistration(isComplete: false)
    }
  }

  private func endRegistration(isComplete: Bool) {
    nextRegistration = member.loop.now + (isComplete ? .zero : Limits.Ledger.retryTime)
  }

  private func propose(_ body: InternalRaftRequest.Body, to purpose: String, _ done: @escaping (Bool) -> Void) {
    member.proposer.proposeOwn(body) { [log = member.log] result in
      guard case .failed(let status) = result, status != .compacted else { return done(true) }
      log.paced(by: status.message)?(.warning, "failed to \(purpose): \(status.message)")
      done(false)
    }
  }
}
