import EtcdBase
import EtcdRaft
import EtcdWire

// Linearizable reads: everything that is committed when a read comes must be applied here before it is served.

extension Replica {
  /// Adds a read. The owner calls `canRead` of `caller` when everything that is committed now is applied.
  package func read(_ caller: any ReplicaCaller, now: Instant) throws(RPCStatus) {
    if isStopped { throw .stopped }
    if isStalled, !isLeader, let stall { throw stall }
    reads.add(caller, now: now)
  }

  /// Moves the reads that may be served now to `ready`, which must be empty. The owner calls `canRead` of each.
  package func removeReadyReads(into ready: inout [Reads.Waiting]) {
    reads.removeReady(applied: node.log.applied, into: &ready)
    if !ready.isEmpty { probes.noteProof() }
  }

  /// Requests an index for the reads that gathered, unless they should wait for an earlier request.
  func requestReadIndex(now: Instant) {
    guard reads.hasGathered, reads.mayRequest(now: now), node.lead != 0 else { return }
    if !isOnlyVoter, reads.waitForMore(now: now) { return }
    reads.beginRequest()
    sendReadIndex(now: now)
  }

  func sendReadIndex(now: Instant) {
    // Raft refuses without a leader. `repeatReadIndex` then tries again.
    do throws(RaftError) { try node.readIndex(reads.nextContext(now: now)) } catch {
      counters.failedReadIndexes += 1
    }
  }

  /// Requests the index again, since a reply may get lost.
  /// As etcd 3.4.45: etcdserver/v3_server.go, readIndexRetryTime.
  func repeatReadIndex(now: Instant) {
    // An index from a former leader may never be reached.
    guard reads.isWaitingForIndex || reads.index ?? 0 > node.log.lastIndex,
      now - reads.requestedAt >= .milliseconds(500)
    else { return }
    if reads.isWaitingForIndex { counters.slowReadIndexes += 1 }
    sendReadIndex(now: now)
  }

  func failLateReads(now: Instant) {
    for waiting in reads.removeLate(now: now, after: options.requestTimeout) {
      output.failures.append((waiting.caller, .timeout))
    }
  }
}
