import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdOfflineCommands
import EtcdV3Support
import EtcdWire

/// Carries out a plan. Every put is guarded by the revision that its key had in the plan, so a transaction may be repeated, and never
/// overwrites what somebody else wrote since.
final class UndeleteWriter {
  private let invocation: Invocation
  private let plan: UndeletePlan
  private let dropsLeases: Bool
  private let report: UndeleteReport
  private let interruption: Interruption
  /// They shrink when the cluster refuses a transaction for its size.
  private var batchKeys: Int = Limits.Undelete.batchKeys
  private var batchBytes: Int = Limits.Undelete.batchBytes

  init(_ invocation: Invocation, _ plan: UndeletePlan, dropsLeases: Bool, _ report: UndeleteReport) {
    self.invocation = invocation
    self.plan = plan
    self.dropsLeases = dropsLeases
    self.report = report
    interruption = Interruption(invocation.loop)
  }

  func run() throws(Failure) {
    let progress: Progress = Progress(besideOutput: true)
    var (batch, bytes): ([KeyValue], Int) = ([], 0)
    try Failure.describing {
      try plan.forEach { step in
        guard step.fate.isToBeWritten else { return }
        if batch.count >= batchKeys || bytes + step.pair.guardedBytes > batchBytes {
          try write(exchange(&batch, with: []))
          bytes = 0
          progress.show(at: invocation.loop.clock) { "\(report.count(.written)) of \(plan.writeCount) keys" }
        }
        batch.append(step.pair)
        bytes += step.pair.guardedBytes
      }
      try write(batch)
    }
  }

  private func write(_ pairs: [KeyValue]) throws(Failure) {
    guard !pairs.isEmpty else { return }
    let compares: [Compare] = pairs.map {
      Compare(target: .mod, key: $0.key, targetUnion: .modRevision($0.modRevision))
    }
    let puts: [RequestOp] = pairs.map {
      RequestOp(request: .requestPut(PutRequest(key: $0.key, value: $0.value, lease: $0.lease)))
    }
    let (result, wasRepeated): (Result<TxnResponse, RPCFailure>, Bool) = try send(
      TxnRequest(compare: compares, success: puts))
    switch result {
    case .success(let reply) where reply.succeeded: for pair in pairs { report.add(pair.key, .written) }
    case .success: try resolveConflict(pairs, mayBeWritten: wasRepeated)
    case .failure(let failure): try handleRefusal(pairs, failure)
    }
  }

  /// Some keys have changed, by others or by an attempt whose reply was lost. Finds them, and writes the rest.
  private func resolveConflict(_ pairs: [KeyValue], mayBeWritten: Bool) throws(Failure) {
    // Values may be too large for one reply, and only tell whose write it was.
    let reads: [RequestOp] = pairs.map {
      RequestOp(request: .requestRange(RangeRequest(key: $0.key, keysOnly: !mayBeWritten)))
    }
    let replies: [ResponseOp] = try send(TxnRequest(success: reads)).result.reply(text: explain).responses
    var unchanged: [KeyValue] = []
    for (pair, reply) in zip(pairs, replies) {
      guard case .responseRange(let range)? = reply.response else { continue }
      let present: KeyValue? = range.kvs.first
      if present?.modRevision ?? 0 == pair.modRevision, pairs.count > 1 {
        unchanged.append(pair)
      } else {
        let isOurs: Bool = mayBeWritten && present?.value == pair.value && present?.lease == pair.lease
        report.add(pair.key, isOurs ? .written : .changedMeanwhile)
      }
    }
    // If all are unchanged, a key was created and deleted again meanwhile. Halving ends even if that goes on.
    try unchanged.count == pairs.count ? writeHalves(unchanged) : write(unchanged)
  }

  /// Halves a refused transaction until the keys that cause the refusal are alone.
  private func handleRefusal(_ pairs: [KeyValue], _ failure: RPCFailure) throws(Failure) {
    let isTooLarge: Bool = failure.means(.requestTooLarge) || failure.status.message.contains("larger than max")
    let isTooLong: Bool = failure.means(.tooManyOperations)
    guard isTooLarge || isTooLong || failure.means(.leaseNotFound) || failure.means(.permissionDenied) else {
      throw Failure(.error, explain(failure))
    }
    guard pairs.count == 1, var pair: KeyValue = pairs.first else {
      if isTooLong { batchKeys = min(batchKeys, pairs.count / 2) }
      if isTooLarge { batchBytes = min(batchBytes, pairs.reduce(0) { $0 + $1.guardedBytes } / 2) }
      return try writeHalves(pairs)
    }
    if failure.means(.leaseNotFound), pair.lease != 0 {
      pair.lease = 0
      return dropsLeases ? try write([pair]) : report.add(pair.key, .leaseEnded)
    }
    let advice: String =
      isTooLarge ? "; with its guard it needs a larger --max-request-bytes, of the members or of etcdctl" : ""
    report.add(pair.key, .refused, reason: failure.description + advice)
    if report.count(.refused) >= Limits.Undelete.refusedKeys { throw Failure(.error, explain(failure)) }
  }

  private func writeHalves(_ pairs: [KeyValue]) throws(Failure) {
    try write(Array(pairs[..<(pairs.count / 2)]))
    try write(Array(pairs[(pairs.count / 2)...]))
  }

  /// Repeats a transaction until its outcome is known.
  private func send(_ request: TxnRequest) throws(Failure) -> (
    result: Result<TxnResponse, RPCFailure>, wasRepeated: Bool
  ) {
    let end: Instant = invocation.loop.clock + Limits.Undelete.retryTime
    var wasRepeated: Bool = false
    while !interruption.isRaised {
      let result: Result<TxnResponse, RPCFailure> = try invocation.call(
        EtcdRPC.txn, request, deadline: invocation.deadline)
      guard case .failure(let failure) = result, failure.isPassing else { return (result, wasRepeated) }
      if invocation.loop.clock >= end { throw Failure(.error, explain(failure)) }
      if !wasRepeated { Output.errorLine("trying again: \(failure.explained)") }
      wasRepeated = true
      invocation.loop.pause(Limits.Undelete.retryInterval) { interruption.isRaised }
    }
    throw Failure(.interrupted, "interrupted\n  \(resumption)")
  }

  private func explain(_ failure: RPCFailure) -> String {
    // The usual remedy for a full store would remove what is to be written.
    let saving: String =
      failure.means(.noSpace) && plan.backup == nil
      ? "\n  a compaction removes the old values: run `etcdctl snapshot save FILE` before `etcdctl space recover`, "
        + "and add --from FILE here"
      : ""
    return "\(failure.explained)\(saving)\n  \(resumption)"
  }

  /// By then an age names another moment, and the newest deletion may be another one.
  private var resumption: String {
    if invocation.flags.isChanged("deletion") { return "to write the rest, run the command again" }
    let isWhole: Bool = invocation.flags.isChanged("at") || invocation.flags.isChanged("rev")
    return "to write the rest, run the command again with "
      + (isWhole ? "--rev \(plan.revision)" : "--deletion \(plan.revision + 1)")
      + (invocation.flags.isChanged("at") ? " instead of --at" : "")
  }
}

extension KeyValue {
  /// About the size of its comparison and its put in a request.
  fileprivate var guardedBytes: Int { 2 * key.count + value.count + 48 }
}

extension RPCFailure {
  /// The cluster is busy or was not reached. The request may have been carried out.
  fileprivate var isPassing: Bool {
    !isFinal || isPastDeadline || status.code == .deadlineExceeded || means(.tooManyRequests)
  }
}
