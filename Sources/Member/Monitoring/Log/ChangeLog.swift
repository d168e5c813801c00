import EtcdBase
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Logs what changed in the replicated state other than keys, with etcd's texts in both log formats: programs and operators search
/// for them.
package final class ChangeLog {
  private let replica: Replica
  private let log: Log
  private var membership: MembershipLog
  private var wasAuthenticationOn = false

  package init(_ replica: Replica, log: Log) {
    self.replica = replica
    self.log = log
    membership = MembershipLog(log, member: replica.id, cluster: replica.stateMachine.membership.clusterID)
  }

  private var stateMachine: StateMachine { replica.stateMachine }

  /// Logs the start, and the members in the snapshot. Later changes are logged when their entries are applied.
  /// As etcd 3.4: etcdserver/server.go, start.
  package func started() {
    if replica.snapshotIndex > 0 {
      log(
        .info, "recovered store from snapshot at index \(replica.snapshotIndex)",
        zap: ZapLine(
          .info, "recovered v2 store from snapshot", LogField("snapshot-index", replica.snapshotIndex)))
      membership.recovered(stateMachine.membership)
    }
    let compacted = stateMachine.store.compactRevision
    if compacted > 0 {
      log.named("mvcc")(
        .info, "restore compact to \(compacted)",
        zap: ZapLine(
          .info, "restored last compact revision", LogField("restored-compact-revision", .integer(compacted))))
    }
    let version = stateMachine.membership.version?.short ?? "to_be_decided"
    log(
      .info, "starting server... [version: \(etcdVersion), cluster version: \(version)]",
      zap: ZapLine(
        .info, "starting etcd server", LogField("local-member-id", replica.id.hex),
        LogField("local-server-version", etcdVersion),
        LogField("cluster-id", stateMachine.membership.clusterID.hex),
        LogField("cluster-version", version)))
  }

  /// A snapshot of the leader was installed.
  package func installed() { membership.recovered(stateMachine.membership) }

  package func changed(_ change: ConfChange, _ record: MemberRecord?) { membership.changed(change, record) }

  /// Logs an entry that changed something other than keys.
  package func applied(_ applied: Applied, _ entry: Entry) {
    switch applied.result {
    case .v2, .nothing: membership.follow(stateMachine.membership)
    case .auth: AuthLogLine.write(entry, to: log.named("auth"))
    case .alarm(let reply): logAlarm(reply, entry)
    default: break
    }
  }

  /// Call it when all entries of a turn are applied.
  package func finishedApplying() {
    guard stateMachine.auth.isEnabled != wasAuthenticationOn else { return }
    wasAuthenticationOn = stateMachine.auth.isEnabled
    let word = wasAuthenticationOn ? "enabled" : "disabled"
    log.named("auth")(.notice, "Authentication \(word)", zap: ZapLine(.info, "\(word) authentication"))
  }

  /// Logs the first alarm of a kind, and the end of the last one.
  /// As etcd 3.4: etcdserver/apply.go, Alarm.
  private func logAlarm(_ reply: AlarmResponse, _ entry: Entry) {
    guard let raised = reply.alarms.first, let body = entry.request?.body,
      case .alarm(let request) = body
    else { return }
    let kind = raised.kindName
    let member = MemberID(raised.memberID).hex
    let count = stateMachine.alarms.active(raised.alarm).count
    if request.action == .activate, count == 1 {
      log(
        .warning, "alarm \(kind) raised by peer \(member)",
        zap: ZapLine(.warning, "alarm raised", LogField("alarm", kind), LogField("from", member)))
    } else if request.action == .deactivate, count == 0 {
      log(
        .info, "alarm disarmed action:DEACTIVATE memberID:\(raised.memberID) alarm:\(kind) ",
        zap: ZapLine(.warning, "alarm disarmed", LogField("alarm", kind), LogField("from", member)))
    }
  }
}

extension AlarmMember {
  package var kindName: String { alarm == .nospace ? "NOSPACE" : "CORRUPT" }
}
