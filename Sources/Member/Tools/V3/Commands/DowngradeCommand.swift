import CLI
import Client
import Config
import Wire

// downgrade. As etcd 3.6: etcdctl/ctlv3/command/downgrade_command.go.

extension Command {
  static let downgrade: Command = Command(
    use: "downgrade <TARGET_VERSION>", short: "Downgrade related commands",
    commands: [
      Command(
        use: "validate <TARGET_VERSION>", short: "Validate downgrade capability before starting downgrade"
      ) { invocation throws(Failure) in
        try call(invocation, .validate, "validate", to: try target(invocation))
      },
      Command(use: "enable <TARGET_VERSION>", short: "Start a downgrade action to cluster") {
        invocation throws(Failure) in
        try call(invocation, .enable, "enable", to: try target(invocation))
      },
      Command(use: "cancel", short: "Cancel the ongoing downgrade action to cluster") {
        invocation throws(Failure) in
        try call(invocation, .cancel, "cancel")
      },
    ], isOurs: true)
}

private func target(_ invocation: Invocation) throws(Failure) -> String {
  guard let target = invocation.arguments.first?.text else {
    throw .badArguments("TARGET_VERSION not provided")
  }
  if invocation.arguments.count > 1 { throw .badArguments("too many arguments") }
  if target.isEmpty { throw .badArguments("target version not provided") }
  return target
}

private func call(
  _ invocation: Invocation, _ action: DowngradeRequest.DowngradeAction, _ name: String, to version: String = ""
) throws(Failure) {
  let query = DowngradeRequest(action: action, version: version)
  let printer = try invocation.printer()
  let reply = try invocation.reply(EtcdRPC.downgrade, query)
  try printer.show(reply, "Downgrade \(name) success, cluster version \(reply.version)")
}
