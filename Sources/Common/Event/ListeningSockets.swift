import EtcdPlatform
import Glibc

/// Listening sockets that outlive a program, so that no connection is refused while its next version starts. Connections wait in the
/// kernel meanwhile.
///
/// They come from systemd or from the version before, in the way of sd_listen_fds(3): `LISTEN_FDS` descriptors from 3 on. There is no
/// table of them. The kernel knows which descriptors are listening sockets, and exec closes only those of a `Listener`.
package enum ListeningSockets {
  private static let first: Int32 = 3
  /// Sockets from outside of which a `Listener` has a copy. Nil unless `holdInherited` was called. Only the main thread uses it.
  private nonisolated(unsafe) static var held: Set<Int32>?

  /// From now on, a socket from outside stays open under its number when its `Listener` closes. A member that restarts for a repair needs
  /// it again, and could not bind the address while systemd holds it.
  package static func holdInherited() { held = [] }

  /// Closes the held sockets, so that a process that is stopping queues no connections that it will never accept.
  package static func releaseHeld() { for descriptor in held.take() ?? [] { close(descriptor) } }

  /// A socket from outside that is bound to this address; nil if there is none. The caller owns it.
  static func take(_ address: SocketAddress) -> Int32? {
    let fits: (SocketAddress) -> Bool = {
      $0 == address || $0.isWildcard && address.isWildcard && $0.port == address.port
    }
    guard let descriptor = inherited.first(where: { fits(self.address(of: $0)) }) else { return nil }
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
    guard held != nil, case let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, first), copy >= 0 else {
      return descriptor
    }
    held?.insert(descriptor)
    return copy
  }

  /// Closes the sockets from outside that no port uses. Their clients would wait for ever.
  package static func closeUnused() { for descriptor in inherited { close(descriptor) } }

  /// Those that no `Listener` has taken.
  private static var inherited: [Int32] {
    guard number("LISTEN_PID") == getpid(), let count = number("LISTEN_FDS"), count > 0 else { return [] }
    return (first..<(first + min(count, 1_000))).filter(isKept)
  }

  private static func number(_ name: String) -> Int32? { ProcessEnvironment[name].flatMap { Int32($0) } }

  /// Keeps all listening sockets of the process open for its next version, also when their `Listener`s close.
  package static func keep() {
    for descriptor in openDescriptors() where isListening(descriptor) && held?.contains(descriptor) != true {
      _ = fcntl(descriptor, F_DUPFD, first)
    }
  }

  /// True if the next version will have a socket with this address.
  static func isKept(_ address: SocketAddress) -> Bool {
    openDescriptors().contains { isKept($0) && self.address(of: $0) == address }
  }

  /// Starts the program's present file in this process, with the same arguments. It gets the kept sockets and the `PipedFiles`.
  /// Returns only if that fails, with the error.
  package static func startNextVersion() -> Int32 {
    let kept = openDescriptors().filter(isKept)
    let end = first + Int32(kept.count)
    // In two steps, because a kept socket may already have the number that another one is to get.
    for (index, descriptor) in kept.map({ fcntl($0, F_DUPFD_CLOEXEC, end) }).enumerated() {
      dup2(descriptor, first + Int32(index))
    }
    for descriptor in openDescriptors() where descriptor >= end { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
    setenv("LISTEN_FDS", String(kept.count), 1)
    setenv("LISTEN_PID", String(getpid()), 1)
    if let piped: Int32 = PipedFiles.export() {
      _ = fcntl(piped, F_SETFD, 0)
      setenv(PipedFiles.variable, String(piped), 1)
    }
    let arguments: ExecList = execList(ProcessArguments.words)
    guard let program = arguments[0] else { return ENOENT }
    execvp(program, arguments)
    return errno
  }

  // MARK: The kernel's knowledge

  private static func isListening(_ descriptor: Int32) -> Bool {
    var value: Int32 = 0
    var size = socklen_t(MemoryLayout<Int32>.size)
    return getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &value, &size) == 0 && value != 0
  }

  /// A listening socket that exec does not close.
  private static func isKept(_ descriptor: Int32) -> Bool {
    isListening(descriptor) && fcntl(descriptor, F_GETFD) & FD_CLOEXEC == 0
  }

  private static func address(of descriptor: Int32) -> SocketAddress {
    SocketAddress.reading { getsockname(descriptor, $0, $1) }.address
  }
}
