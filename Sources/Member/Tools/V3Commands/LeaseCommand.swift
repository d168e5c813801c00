import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// lease. As etcd 3.4: etcdctl/ctlv3/command/lease_command.go.

extension Command {
  static let lease: Command = Command(
    use: "lease <subcommand>", short: "Lease related commands",
    commands: [
      Command(use: "grant <ttl>", short: "Creates leases", run: grant),
      Command(use: "revoke <leaseID>", short: "Revokes leases", run: revoke),
      Command(
        use: "timetolive <leaseID> [options]", short: "Get lease information",
        flags: [.bool("keys", "Get keys attached to this lease")], run: timeToLive),
      Command(use: "list", short: "List all active leases", run: list),
      Command(
        use: "keep-alive [options] <leaseID>", short: "Keeps leases alive (renew)",
        flags: [
          .bool("once", "Resets the keep-alive time to its original value and exits immediately")
        ], run: keepAlive),
    ])
}

private func leaseID(_ word: String) throws(Failure) -> Int64 {
  do throws(GoNumber.Failure) { return try GoNumber.int64(word, base: 16) } catch {
    throw .badArguments("bad lease ID arg (\(error.text)), expecting ID in Hex")
  }
}

private func grant(_ invocation: Invocation) throws(Failure) {
  let word = try invocation.expectArguments(1, "lease grant command needs TTL argument")[0]
  let ttl: Int64
  do throws(GoNumber.Failure) { ttl = try GoNumber.int64(word, base: 10) } catch {
    throw .badArguments("bad TTL (\(error.text))")
  }
  let query = LeaseGrantRequest(ttl: ttl)
  let reply = try invocation.reply(EtcdRPC.leaseGrant, query) { "failed to grant lease (\($0))" }
  try invocation.printer().grant(reply)
}

private func revoke(_ invocation: Invocation) throws(Failure) {
  let id = try leaseID(invocation.expectArguments(1, "lease revoke command needs 1 argument")[0])
  let query = LeaseRevokeRequest(id: id)
  let reply = try invocation.reply(EtcdRPC.leaseRevoke, query) { "failed to revoke lease (\($0))" }
  let printer = try invocation.printer()
  try printer.show(reply, "lease \(leaseText(id)) revoked", fields: printer.headerFields(reply.header))
}

private func timeToLive(_ invocation: Invocation) throws(Failure) {
  let id = try leaseID(invocation.expectArguments(1, "lease timetolive command needs lease ID as argument")[0])
  let keys = invocation.flags.bool("keys")
  let query = LeaseTimeToLiveRequest(id: id, keys: keys)
  let reply = try invocation.reply(EtcdRPC.leaseTimeToLive, query, code: .badConnection, isTimed: false)
  try invocation.printer().timeToLive(reply, keys: keys)
}

private func list(_ invocation: Invocation) throws(Failure) {
  let reply = try invocation.reply(
    EtcdRPC.leaseLeases, LeaseLeasesRequest(), code: .badConnection, isTimed: false)
  try invocation.printer().leases(reply)
}

private func keepAlive(_ invocation: Invocation) throws(Failure) {
  let id = try leaseID(invocation.expectArguments(1, "lease keep-alive command needs lease ID as argument")[0])
  let printer = try invocation.printer()
  invocation.isLongLived = !invocation.flags.bool("once")
  let client = try invocation.client()
  if invocation.flags.bool("once") {
    return try printer.keepAlive(
      invocation.loop.wait { LeaseKeeper.once(client, id, $0) }.reply(.badConnection))
  }
  var replies: [LeaseKeepAliveResponse] = []
  var isOver = false
  let keeper = LeaseKeeper(client, id, onReply: { replies.append($0) }, onEnd: { isOver = true })
  repeat {
    invocation.loop.turn { isOver || !replies.isEmpty }
    for reply in exchange(&replies, with: []) { try printer.keepAlive(reply) }
  } while !isOver
  withExtendedLifetime(keeper) {}
  if printer.format == .simple { Output.line("lease \(leaseText(id)) expired or revoked.") }
}
