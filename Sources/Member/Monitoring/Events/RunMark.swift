import EtcdBase
import EtcdDisk
import EtcdPlatform

/// Tells a member's next run how this one ended. The file `running` holds the release and the kernel's ID of its boot. An orderly end renames
/// it to `stopped`, which works on a full disk too.
struct RunMark {
  enum Ending { case orderly, process, machine }

  static let release: String = "etcd-swift \(projectVersion) (etcd \(etcdVersion))"
  /// Nil if no run has left a mark.
  let lastRun: (release: String, ending: Ending)?
  private let journal: Journal
  private let boot: String

  init(_ journal: Journal) {
    self.journal = journal
    let boot: Bytes = contentsOfSystemFile("/proc/sys/kernel/random/boot_id", limit: 64)
    self.boot = String(utf8: boot.filter { $0 != UInt8(ascii: "\n") })
    let running: [ArraySlice<UInt8>]? = journal.lines(of: "running")
    let lines: [String]? = (running ?? journal.lines(of: "stopped"))?.map { String(utf8: $0) }
    // Without /proc the boot ID is unknown, which is no evidence of a reboot.
    let isOtherBoot: Bool = !self.boot.isEmpty && lines?.count == 2 && lines?.last != self.boot
    lastRun = lines.map {
      ($0.first ?? Self.release, running == nil ? .orderly : isOtherBoot ? .machine : .process)
    }
  }

  func begin() {
    journal.post { [path = journal.path("running"), text = Self.release + "\n" + boot + "\n"] disk in
      try disk.write(text.bytes, to: path)
      try disk.syncDirectory(parentPath(of: path))
    }
  }

  func end() {
    journal.post { [running = journal.path("running"), stopped = journal.path("stopped")] disk in
      try disk.rename(running, to: stopped)
      try disk.syncDirectory(parentPath(of: stopped))
    }
  }
}
