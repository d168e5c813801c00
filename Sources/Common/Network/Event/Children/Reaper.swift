import Glibc
import Synchronization

/// Collects the exit statuses for all supervisors. A process that reaps orphans must wait for any child, and would otherwise take one
/// supervisor's status away from it.
enum Reaper {
  private enum State {
    case running
    case ended(ChildEnd)
    /// Nobody asks for its status any more.
    case abandoned
  }

  private static let children: Mutex<[pid_t: State]> = Mutex([:])
  /// Only the main thread of a tool sets this, before it starts a child.
  private nonisolated(unsafe) static var orphanWatch: (loop: EventLoop, watch: SignalWatch)?

  static func becomeInit(on loop: EventLoop) {
    // The former loop must give up the signal first.
    orphanWatch = nil
    orphanWatch = (loop, SignalWatch(loop, SIGCHLD) { children.withLock { collect(&$0) } })
    // An inherited mask would keep signals from us, and from the child to which we forward them.
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
    children.withLock { collect(&$0) }
  }

  static func isInit(on loop: EventLoop) -> Bool { orphanWatch?.loop === loop }

  /// Whether orphans may arrive that do not stem from the next child: this process is PID 1, or has children already.
  static var adoptsOthers: Bool {
    var info = siginfo_t()
    return getpid() == 1 || waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0
  }

  /// - Parameter start: sets the child's ID, and returns 0 or the number of an error, which is passed on.
  static func track(_ id: inout pid_t, _ start: (inout pid_t) -> Int32) -> Int32 {
    // Our parent may have left SIGCHLD ignored, which discards exit statuses.
    if SignalWatch.isIgnored(SIGCHLD) { signal(SIGCHLD, SIG_DFL) }
    let code: Int32 = start(&id)
    if code == 0 { children.withLock { [id] in $0[id] = .running } }
    return code
  }

  static func isTracked(_ id: pid_t) -> Bool { children.withLock { $0[id] != nil } }

  static func send(_ signal: Int32, to id: pid_t) {
    children.withLock { if case .running? = $0[id] { kill(id, signal) } }
  }

  /// Nil while the child runs.
  static func take(_ id: pid_t) -> ChildEnd? {
    children.withLock { children in
      collect(&children)
      guard case .ended(let end)? = children[id] else { return nil }
      children[id] = nil
      return end
    }
  }

  static func abandon(_ id: pid_t) {
    children.withLock { if case .running? = $0[id] { $0[id] = .abandoned } else { $0[id] = nil } }
  }

  /// For a server that is PID 1, and therefore inherits the descendants of a child that it has killed.
  static func collect(group: pid_t) {
    if !isTracked(group) { while waitpid(-group, nil, WNOHANG) > 0 {} }
  }

  private static func collect(_ children: inout [pid_t: State]) {
    var status: Int32 = 0
    func record(_ id: pid_t) {
      if case .running? = children[id] {
        children[id] = .ended(ChildEnd(waitStatus: status))
      } else {
        children[id] = nil
      }
    }
    if orphanWatch != nil {
      while case let id = waitpid(-1, &status, WNOHANG), id > 0 { record(id) }
      return
    }
    for (id, state) in children {
      if case .ended = state { continue }
      // The call fails for an inherited child that the previous program has reaped.
      status = 0
      if waitpid(id, &status, WNOHANG) != 0 { record(id) }
    }
  }
}
