import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdPlatform
import Glibc

/// A command without input that runs while the event loop continues, and can be stopped with all its descendants.
///
/// The command stays in this process group, so that it keeps the terminal. Its descendants are therefore found through `/proc`, and this
/// process adopts their orphans. Without `/proc`, only the command itself is stopped.
package final class ChildTree {
  private static let keyboardSignals: [Int32] = [SIGINT, SIGQUIT]

  /// Nil while the command runs.
  package private(set) var result: Result<Void, Failure>?
  private let loop: EventLoop
  private var id: pid_t = 0
  private var watch: SignalWatch?
  /// This process also adopts the orphans of others if it is PID 1, or has inherited children from a shell that it has replaced. The command's
  /// orphans are then recognized by these variables. Nil otherwise.
  private let marks: [Bytes]?

  /// Variables that this process already has keep their values.
  package init(_ command: [Argument], on loop: EventLoop, environment: [(name: String, value: Bytes)])
    throws(Failure)
  {
    self.loop = loop
    let own: [(name: String, value: Bytes)] = Environment.ofThisProcess().map { ($0.name, $0.value.bytes) }
    let missing: [(name: String, value: Bytes)] = environment.filter { extra in
      !own.contains { $0.name == extra.name }
    }
    let adoptsOthers: Bool = getpid() == 1 || ProcessStatus.all().contains { $0.parent == getpid() }
    marks = adoptsOthers ? missing.map { "\($0.name)=".bytes + $0.value } : nil
    for signal in Self.keyboardSignals { SignalOrigin.observe(signal) }
    // Watch before the start, so that no exit is missed.
    watch = SignalWatch(loop, SIGCHLD) { [unowned self] in reap() }
    id = try Child.spawn(command, (missing + own).map { "\($0.name)=".bytes + $0.value }) {
      cshim_spawn_tied($0, $1, &$2)
    }
  }

  /// Sends a signal of this process on to the command, unless the terminal has sent it to both.
  package func forward(_ signal: Int32) {
    let isFromKeyboard: Bool = Self.keyboardSignals.contains(signal) && !SignalOrigin.takeSentByProcess(signal)
    if result == nil, !isFromKeyboard { kill(id, signal) }
  }

  /// Sends SIGTERM to the command and its descendants, and SIGKILL to those that remain at `deadline`.
  ///
  /// - Returns: false if some have not exited even then, such as those of another user.
  package func stop(by deadline: Instant) -> Bool {
    for process in processes() { kill(process, SIGTERM) }
    while loop.clock < deadline, !processes().isEmpty {
      loop.pause(min(Limits.Etcdctl.exitPollInterval, deadline - loop.clock))
    }
    let limit: Instant = loop.clock + Limits.Etcdctl.killTime
    while case let remaining = processes(), !remaining.isEmpty {
      guard loop.clock < limit else { return false }
      for process in remaining { kill(process, SIGKILL) }
      loop.pause(Limits.Etcdctl.exitPollInterval)
    }
    return true
  }

  /// Parents come first, so that a shell does not start its next command when the present one is stopped.
  private func processes() -> [pid_t] {
    var children: [pid_t: [ProcessStatus]] = Dictionary(grouping: ProcessStatus.all(), by: \.parent)
    var found: [pid_t] = (children[getpid()] ?? []).map(\.id).filter(isMarked)
    if result == nil, !found.contains(id) { found.append(id) }
    var next: Int = 0
    while next < found.count {
      found += children.removeValue(forKey: found[next])?.map(\.id) ?? []
      next += 1
    }
    return found
  }

  private func isMarked(_ process: pid_t) -> Bool {
    guard let marks else { return true }
    let variables: [ArraySlice<UInt8>] = contentsOfSystemFile("/proc/\(process)/environ").split(separator: 0)
    return !marks.isEmpty && marks.allSatisfy { variables.contains($0[...]) }
  }

  private func reap() {
    var status: Int32 = 0
    while case let exited = waitpid(-1, &status, WNOHANG), exited > 0 {
      if exited == id, result == nil { result = Child.result(ofStatus: status) }
    }
  }
}
