import EtcdBase
import EtcdRaft

// Leadership transfer.
// As etcd 3.4: etcdserver/server.go, MoveLeader.

/// Waits for a member to become leader.
struct LeadershipTransfer {
  var target: MemberID
  var began: Instant
  var deadline: Instant
  var done: (Bool) -> Void
}

extension Replica {
  /// Calls back with true when `target` leads, with false when that does not happen in time.
  package func transferLeadership(to target: MemberID, now: Instant, _ done: @escaping (Bool) -> Void) {
    log(
      .info, "\(id.hex) starts leadership transfer from \(id.hex) to \(target.hex)",
      zap: ZapLine(
        .info, "leadership transfer starting", LogField("local-member-id", id.hex),
        LogField("current-leader-member-id", id.hex), LogField("transferee-member-id", target.hex)))
    node.transferLeadership(to: target.rawValue)
    let deadline = now + options.requestTimeout
    waiters.transfers.append(LeadershipTransfer(target: target, began: now, deadline: deadline, done: done))
  }

  func settleTransfers(now: Instant) {
    if waiters.transfers.isEmpty { return }
    let leader = MemberID(node.lead)
    let settled = waiters.transfers.filter { $0.target == leader || now >= $0.deadline }
    waiters.transfers.removeAll { $0.target == leader || now >= $0.deadline }
    for transfer in settled {
      if transfer.target == leader { logTransfer(transfer, took: now - transfer.began) }
      transfer.done(transfer.target == leader)
    }
  }

  private func logTransfer(_ transfer: LeadershipTransfer, took: TimeSpan) {
    let (from, to, time) = (id.hex, transfer.target.hex, GoDuration.text(took))
    log(
      .info, "\(from) finished leadership transfer from \(from) to \(to) (took \(time))",
      zap: ZapLine(
        .info, "leadership transfer finished", LogField("local-member-id", from),
        LogField("old-leader-member-id", from), LogField("new-leader-member-id", to), LogField("took", time)))
  }
}
