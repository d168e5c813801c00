import EtcdAdminCommands
import EtcdCLI
import EtcdConfig
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// downgrade. As etcd 3.6: etcdctl/ctlv3/command/downgrade_command.go.

extension Command {
  static let downgrade: Command = Command(
    use: "downgrade <TARGET_VERSION>", short: "Downgrade related commands",
    commands: [
      step(.validate, "validate <TARGET_VERSION>", "Validate downgrade capability before starting downgrade"),
      step(.enable, "enable <TARGET_VERSION>", "Start a downgrade action to cluster"),
      step(.cancel, "cancel", "Cancel the ongoing downgrade action to cluster"),
    ], isOurs: true)
}

private func step(_ action: DowngradeRequest.DowngradeAction, _ use: String, _ short: String) -> Command {
  Command(use: use, short: short) { invocation throws(Failure) in
    let query = DowngradeRequest(action: action, version: action == .cancel ? "" : try target(invocation))
    let printer = try invocation.printer()
    let reply = try invocation.reply(EtcdRPC.downgrade, query)
    try printer.show(reply, "Downgrade \(use.prefix { $0 != " " }) success, cluster version \(reply.version)")
    if action != .cancel { warnOfWitness(invocation) }
  }
}

/// The request has succeeded, so a member list that cannot be read is no error.
private func warnOfWitness(_ invocation: Invocation) {
  let members: [ClusterMember] = (try? invocation.reply(EtcdRPC.memberList, MemberListRequest()).members) ?? []
  for member in members where member.isWitness || member.mayBeWitness {
    Output.errorLine(
      "Warning: \(member.title) is a witness, and Go etcd cannot run as one. Keep this program on its machine, or replace it by a "
        + "member with data first. Before you stop a member, check with `etcdctl member can-stop`: Go's `endpoint health` ignores a witness."
    )
  }
}

private func target(_ invocation: Invocation) throws(Failure) -> String {
  guard let target = invocation.arguments.first?.text else {
    throw .badArguments("TARGET_VERSION not provided")
  }
  if invocation.arguments.count > 1 { throw .badArguments("too many arguments") }
  if target.isEmpty { throw .badArguments("target version not provided") }
  return target
}
