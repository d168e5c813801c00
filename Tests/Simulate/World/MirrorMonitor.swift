import EtcdBase
import EtcdMemoryStore

/// Checks that a mirror keeps its copy while nothing disturbs it. Loading a new one would hide a bug from its clients.
struct MirrorMonitor {
  let proxy: ProxyHost

  func run() {
    var known: [String] = []
    while !world.nemesis.isHealed {
      let checkedAt = now
      // A half-open connection is a fault until both ends have noticed it.
      if fabric.sockets.contains(where: \.isSilenced) { world.noteDisturbance() }
      sleep(.seconds(1))
      let files = proxy.machine.drive.content.files(suffix: ".db").map(\.path)
      expect(
        Set(files).isSubset(of: known) || !world.isCalm(since: checkedAt),
        "the mirror of \(proxy.name) loads a new copy without a cause:\n\(proxy.lines.joined(separator: "\n"))")
      known = files
    }
  }
}
