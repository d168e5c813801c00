import EtcdCLI
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// alarm. As etcd 3.4: etcdctl/ctlv3/command/alarm_command.go.

extension Command {
  static let alarm: Command = Command(
    use: "alarm <subcommand>", short: "Alarm related commands",
    commands: [
      Command(use: "disarm", short: "Disarms all alarms", run: disarm),
      Command(use: "list", short: "Lists all alarms", run: list),
    ])
}

private func list(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "alarm list command accepts no arguments")
  var reply = try invocation.reply(EtcdRPC.alarm, AlarmRequest(action: .get))
  // As etcd 3.4: its printer omits an empty header.
  if reply.header == ResponseHeader() { reply.header = nil }
  try invocation.printer().alarm(reply)
}

/// Sends one request for each raised alarm. As etcd 3.4: clientv3/maintenance.go, AlarmDisarm.
private func disarm(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "alarm disarm command accepts no arguments")
  let raised = try invocation.reply(EtcdRPC.alarm, AlarmRequest(action: .get)).alarms
  var disarmed = AlarmResponse()
  for alarm in raised {
    let query = AlarmRequest(action: .deactivate, memberID: alarm.memberID, alarm: alarm.alarm)
    disarmed.alarms += try invocation.reply(EtcdRPC.alarm, query).alarms
  }
  try invocation.printer().alarm(disarmed)
}
