import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent

// events: what has happened to the cluster. Etcd has no such command.

extension Command {
  package static let events: Command = Command(
    use: "events", short: "Lists recent cluster events",
    long: """
      Lists the last 1,000 events, oldest first: leader, membership, alarm and user changes, quota warnings,
      requests that deleted more than 100 keys, restores, upgrades, starts and repairs. Times are in UTC.

      Go etcd members do not record events. If authentication is enabled, root's password or token is required.
      """,
    flags: [
      .list("kind", "Show only events of these kinds: " + kinds.joined(separator: ", ")),
      .duration("since", "Show only events newer than this duration, such as 2h", default: "0s"),
    ],
    isOurs: true, run: list)
}

private let kinds: [String] = ClusterEvent.Kind.allCases.filter { $0 != .other }.map(\.rawValue)

private func list(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "events command accepts no arguments")
  let printer: Printer = try invocation.printer()
  try printer.require(.simple, .json)
  let wanted: [String] = invocation.flags.list("kind")
  if let unknown: String = wanted.first(where: { !kinds.contains($0) }) {
    throw .badArguments("unknown kind \(goQuoted(unknown)): there are \(kinds.joined(separator: ", "))")
  }
  let span: TimeSpan = invocation.flags.duration("since")
  if span < .zero { throw .badArguments("--since must not be negative") }
  let earliest: TimeSpan = span == .zero ? .zero : TimeSpan(nanoseconds: invocation.loop.wallNanoseconds) - span
  let events: [ClusterEvent] = try invocation.events().filter {
    $0.time >= earliest && (wanted.isEmpty || wanted.contains($0.kind.rawValue))
  }
  let etcdctl: String = try EtcdctlCall(invocation)()
  try printer.show(json: JSONValue(["events": events.json]).serialized()) {
    for event in events {
      Output.line(event.line)
      if let arguments: String = event.undeleteArguments { Output.line("    \(etcdctl) \(arguments)") }
    }
  }
}
