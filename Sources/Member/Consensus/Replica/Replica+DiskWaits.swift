import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

// An entry that reads rows which are not in memory waits for them without blocking the event loop. Raft holds the committed entries back
// meanwhile, and goes on with heartbeats, appends and elections.

extension Replica {
  /// True if the next entry has to wait. The rows of the entries behind it are fetched too, so that they do not wait one after another.
  func waitsForDisk(now: Instant) -> Bool {
    guard let entry: Entry = applying.entries.first else { return false }
    let wait: DiskWait = applying.wait
    guard applying.rounds < Limits.DiskReads.rounds,
      !stateMachine.hasRows(of: entry, needsReply: proposals.contains, wait)
    else {
      applying.rounds = 0
      return false
    }
    applying.rounds += 1
    for later in applying.entries.dropFirst().prefix(Limits.DiskReads.aheadRows)
    where wait.requestedBytes < Limits.DiskReads.aheadBytes {
      _ = stateMachine.hasRows(of: later, needsReply: proposals.contains, wait)
    }
    pauseApplying(now: now)
    node.holdsCommitted = true
    wait.whenOver { [weak self] in self?.node.holdsCommitted = false }
    return true
  }
}
