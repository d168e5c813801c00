import EtcdBase
import EtcdPlatform
import Glibc

/// This process's soft limit of a resource, such as `RLIMIT_NOFILE`; nil if the kernel gives none.
package func softLimit(of resource: __rlimit_resource) -> UInt64? {
  var limit: rlimit = rlimit()
  return getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0 ? UInt64(limit.rlim_cur) : nil
}

/// Raises the soft limit of open files to the hard one, as Go's programs do, and enlarges the kernel's table of descriptors. Call it before the
/// first thread starts: later, this would take some 20 ms.
package func prepareDescriptors() {
  let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
  var limit = rlimit()
  guard getrlimit(resource, &limit) == 0 else { return }
  if limit.rlim_cur < limit.rlim_max {
    limit.rlim_cur = limit.rlim_max
    if setrlimit(resource, &limit) != 0 { getrlimit(resource, &limit) }
  }
  // The table never shrinks.
  let last = min(Int(clamping: limit.rlim_cur), Limits.Server.preparedDescriptors) - 1
  let copy = fcntl(0, F_DUPFD_CLOEXEC, Int32(last))
  if copy >= 0 { close(copy) }
}

/// The open descriptors other than standard input, output and error, in ascending order.
package func openDescriptors() -> [Int32] {
  let listed: [Int32] = fileNames(inDirectory: "/proc/self/fd").compactMap { Int32($0) }
  return (listed.isEmpty ? probeOpenDescriptors() : listed).filter { $0 > STDERR_FILENO }.sorted()
}

/// The open descriptors in ascending order, for a process without `/proc`. One `poll` reports which numbers are unused.
package func probeOpenDescriptors() -> [Int32] {
  let count: Int = min(Int(clamping: softLimit(of: RLIMIT_NOFILE) ?? 0), Limits.Server.probedDescriptors)
  var probes: [pollfd] = (0..<Int32(count)).map { pollfd(fd: $0, events: 0, revents: 0) }
  // A signal interrupts the call only if it has nothing to report, which means that all are open.
  guard poll(&probes, nfds_t(count), 0) >= 0 || errno == EINTR else { return [] }
  return probes.filter { $0.revents != Int16(POLLNVAL) }.map(\.fd)
}

/// A datagram socket that is connected to a unix socket; nil if that fails. The caller closes it.
///
/// - Parameter path: begins with a zero byte in the abstract name space.
package func connectedDatagramSocket(to path: Bytes) -> Int32? { datagramSocket(path) { connect($0, $1, $2) } }

/// - Parameter attach: `connect` or `bind`.
func datagramSocket(_ path: Bytes, _ attach: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32? {
  var address: sockaddr_un = sockaddr_un()
  guard path.count < MemoryLayout.size(ofValue: address.sun_path) else { return nil }
  address.sun_family = sa_family_t(AF_UNIX)
  withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
  let descriptor: Int32 = socket(AF_UNIX, SOCK_DGRAM_ | SOCK_CLOEXEC_, 0)
  guard descriptor >= 0 else { return nil }
  let length: socklen_t = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
  let result: Int32 = withUnsafePointer(to: &address) { pointer in
    pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { attach(descriptor, $0, length) }
  }
  if result != 0 { close(descriptor) }
  return result == 0 ? descriptor : nil
}
