import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Sets up a command whose output is only a log, and whose job must not depend on the reader of that log.
package enum Daemon {
  /// From now on, this process reaps orphans, survives a closed pipe, and drops the output that nobody reads in time.
  package static func prepare(_ loop: EventLoop) {
    Supervisor.actAsInit(on: loop)
    signal(SIGPIPE, SIG_IGN)
    Output.destination = { bytes, descriptor in
      // A pipe that is writable has room for this much.
      for start in stride(from: 0, to: bytes.count, by: Int(PIPE_BUF)) {
        guard events(of: descriptor, within: Limits.Etcdctl.logWaitTime) & POLLOUT != 0 else { return }
        _ = BlockingIO.write(Bytes(bytes[start...].prefix(Int(PIPE_BUF))), to: descriptor)
      }
    }
  }

  static func hasNoReader(_ descriptor: Int32) -> Bool {
    events(of: descriptor, within: .seconds(0)) & (POLLERR | POLLHUP) != 0
  }

  private static func events(of descriptor: Int32, within time: TimeSpan) -> Int32 {
    var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    while poll(&request, 1, Int32(time.nanoseconds / 1_000_000)) < 0, errno == EINTR {}
    return Int32(request.revents)
  }
}
