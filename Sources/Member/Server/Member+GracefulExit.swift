import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdReplica
import EtcdTransport
import EtcdWire

// A leader transfers its leadership before it ends.
// As etcd 3.4: etcdserver/server.go, TransferLeadership.

/// The member ends when another one leads and no caller waits for a reply, or at the deadline.
struct GracefulExit {
  var deadline: Instant
  /// Another member must lead first.
  var hasSuccessor = false
  /// Time to serve those that do not know of the end yet: clients still send requests, and other members still forward
  /// proposals to the former leader, which forwards them to the new one.
  var graceTimer: Timer?
  var isGraceOver = false
  /// A client that connected just before the end may send its first request until then.
  var firstRequestDeadline: Instant?
}

extension Member {
  /// Ends the member, after it has transferred its leadership.
  func exitGracefully(signal name: String) {
    guard exit == nil, gracefulExit == nil else { return stop(.signal) }
    log.named("pkg/osutil")(
      .notice, "received \(name) signal, shutting down...",
      zap: ZapLine(.info, "received signal; shutting down", LogField("signal", name)))
    gracefulExit = GracefulExit(deadline: loop.now + settings.electionTimeout * 2)
    if hasSuccessor, members.passLeadership() { gracefulExit?.hasSuccessor = true }
  }

  /// False if this member does not lead, or no other voter is connected.
  private var hasSuccessor: Bool {
    guard driver.isLeader else {
      log(
        .info, "skipped leadership transfer for stopping non-leader member",
        zap: ZapLine(
          .info, "skipped leadership transfer; local server is not leader",
          LogField("local-member-id", driver.id.hex))
      )
      return false
    }
    guard driver.replica.confState.voters.count > 1 else {
      let words = "skipped leadership transfer for single voting member cluster"
      log(.info, words, zap: ZapLine(.info, words, LogField("local-member-id", driver.id.hex)))
      return false
    }
    if members.successors.isEmpty {
      let reason = RPCStatus.unhealthy.message
      log(
        .warning, "\(driver.id.hex) failed to transfer leadership (\(reason))",
        zap: ZapLine(
          .warning, "leadership transfer failed", LogField("local-member-id", driver.id.hex),
          LogField("error", reason)
        ))
    }
    return !members.successors.isEmpty
  }

  /// Stops a leaving member when another one leads and no caller waits. Call once per turn.
  func settleGracefulExit() {
    guard let leaving = gracefulExit else { return }
    let isTransferred = !leaving.hasSuccessor || driver.leaderID != 0 && !driver.isLeader
    if isTransferred, leaving.graceTimer == nil {
      gracefulExit?.graceTimer = Timer(loop, after: Limits.Replica.transferGraceTime) { [unowned self] in
        gracefulExit?.isGraceOver = true
      }
      // Tells clients to connect to another member. Their open requests still get replies.
      ports.clients.drain()
      gracefulExit?.firstRequestDeadline = min(leaving.deadline, loop.now + Limits.Server.silentTime)
    }
    if let until = leaving.firstRequestDeadline, loop.now < until, ports.clients.awaitsFirstRequest { return }
    let isGraceOver = leaving.isGraceOver || !leaving.hasSuccessor && ports.clients.connectionCount == 0
    if isTransferred && isGraceOver && !driver.replica.hasWaitingCallers || loop.now >= leaving.deadline {
      gracefulExit = nil
      stop(.signal)
    }
  }
}
