import EtcdBase
import EtcdPlatform
import Glibc

/// Finds a child and its descendants through `/proc`. Without `/proc`, it finds only the child, or the process group that the child leads.
struct ProcessTree {
  /// Which of the orphans that this process has adopted are descendants of the child.
  enum Orphans {
    case none
    case all
    /// Those that have all of these variables.
    case marked([Bytes])
  }

  let root: pid_t
  /// The child leads a session.
  let isSession: Bool
  let orphans: Orphans

  /// Parents come first, so that a shell does not start its next command when the present one is stopped.
  func processes(isRootRunning: Bool) -> [ProcessStatus] {
    let all: [ProcessStatus] = ProcessStatus.all()
    if all.isEmpty, isSession { return kill(-root, 0) == 0 ? [ProcessStatus(unknown: -root, group: root)] : [] }
    var children: [pid_t: [ProcessStatus]] = Dictionary(grouping: all, by: \.parent)
    let session: [ProcessStatus] = isSession ? all.filter { $0.session == root } : []
    var found: [ProcessStatus] = []
    var seen: Set<pid_t> = []
    func add(_ processes: [ProcessStatus]) {
      var next: Int = found.count
      found += processes.filter { seen.insert($0.id).inserted }
      while next < found.count {
        found += (children.removeValue(forKey: found[next].id) ?? []).filter { seen.insert($0.id).inserted }
        next += 1
      }
    }
    if isRootRunning { add([all.first { $0.id == root } ?? ProcessStatus(unknown: root, group: 0)]) }
    add((children[getpid()] ?? []).filter(isOwnOrphan))
    add(session)
    // A zombie that another process has adopted is not ours to reap.
    return found.filter { !$0.isZombie || $0.parent == getpid() }
  }

  private func isOwnOrphan(_ process: ProcessStatus) -> Bool {
    switch orphans {
    case .none: return false
    case .all: return !Reaper.isTracked(process.id)
    case .marked(let marks):
      let variables: [ArraySlice<UInt8>] = contentsOfSystemFile("/proc/\(process.id)/environ").split(
        separator: 0)
      return !marks.isEmpty && marks.allSatisfy { variables.contains($0[...]) }
    }
  }
}
