import Glibc

/// Makes the kernel kill a process group when this process dies, even by SIGKILL.
///
/// The parent-death signal reaches only the child itself, and is cancelled when the child changes its user. But when one end of a pipe
/// is closed, the kernel sends a signal of our choice to the owner of the other end; see F_SETOWN and F_SETSIG in fcntl(2). This process
/// holds both ends, and the group owns both, so the order in which they are closed does not matter.
final class Lifeline {
  /// F_SETSIG, which Glibc defines only for GNU programs.
  private static let setSignal: Int32 = 10
  private let ends: [Int32]

  init?(group: pid_t) {
    var ends: [Int32] = [-1, -1]
    guard pipe(&ends) == 0 else { return nil }
    self.ends = ends
    for end in ends {
      _ = fcntl(end, F_SETFD, FD_CLOEXEC)
      _ = fcntl(end, F_SETOWN, -group)
      _ = fcntl(end, Self.setSignal, SIGKILL)
      _ = fcntl(end, F_SETFL, O_ASYNC)
    }
  }

  deinit { for end in ends { close(end) } }

  /// Lets the group live on.
  func disarm() { for end in ends { _ = fcntl(end, F_SETFL, 0) } }
}
