import EtcdBase
import EtcdMemoryStore
import EtcdPlatform

/// Checks what a mirror reports, and that it keeps its copy while nothing disturbs it. Loading a new one would hide a bug from its clients.
struct MirrorMonitor {
  /// See `etcd_proxy_mirror_following` in docs/metrics.md.
  private static let followingAge: TimeSpan = .seconds(5)

  private let proxy: ProxyHost
  private let caller: Caller = Caller("the mirror's monitor")

  init(proxy: ProxyHost) {
    self.proxy = proxy
    caller.use(proxy)
  }

  func run() {
    // A mirror that has lost its permission falls behind the compactions, and one that cannot receive a revision reloads.
    let mayReload =
      world.plan.usesAuthentication || world.plan.knobs[.watchResponseBytes] != nil
      || proxy.plan.upstream?.traits.limitsResponses == true
    var known: [String] = []
    while !world.nemesis.isHealed {
      let checkedAt = now
      // A half-open connection is a fault until both ends have noticed it.
      if fabric.sockets.contains(where: \.isSilenced) { world.noteDisturbance() }
      sleep(.seconds(1))
      let files = proxy.machine.drive.content.files(suffix: ".db").map(\.path)
      expect(
        mayReload || Set(files).isSubset(of: known) || !world.isCalm(since: checkedAt),
        "the mirror of \(proxy.name) loads a new copy without a cause:\n\(proxy.lines.joined(separator: "\n"))")
      known = files
      if chance.oneIn(5), !proxy.mayMisjudgeAge { checkMetrics() }
    }
  }

  private func checkMetrics() {
    let stream = caller.fetch("GET", "/proxy/metrics", timeout: .seconds(1))
    caller.disconnect()
    let lines = stream.body.split(separator: UInt8(ascii: "\n"))
    let label = "etcd_proxy_mirror_revision ".bytes
    guard !proxy.mayMisjudgeAge, lines.contains("etcd_proxy_mirror_following 1".bytes[...]),
      let revision = lines.first(where: { $0.starts(with: label) }).flatMap({
        Int64(String(utf8: $0.dropFirst(label.count)))
      })
    else { return }
    let due = truth.steps[truth.index(at: stream.attempt.sentAt - Self.followingAge.withDrift)].state.revision
    expect(
      revision >= due,
      "the mirror of \(proxy.name) reports that it is following at revision \(revision), but \(due) is old")
    counts.add("mirror reports")
  }
}
