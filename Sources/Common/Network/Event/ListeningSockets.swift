import EtcdPlatform
import Glibc

/// Listening sockets that outlive a program, so that no connection is refused while its next version starts. Connections wait in the
/// kernel meanwhile.
///
/// They come from systemd or from the version before, in the way of sd_listen_fds(3): `LISTEN_FDS` descriptors from 3 on. There is no
/// table of them. The kernel knows which descriptors are listening sockets, and exec closes only those of a `Listener`.
package enum ListeningSockets {
  private static let first: Int32 = 3
  /// Sockets from outside of which a `Listener` has a copy. Nil unless `holdInherited` was called. One thread at a time uses it.
  private nonisolated(unsafe) static var held: Set<Int32>?

  /// From now on, a socket from outside stays open under its number when its `Listener` closes. A member that restarts for a repair needs
  /// it again, and could not bind the address while systemd holds it.
  package static func holdInherited() { held = [] }

  /// Makes the held sockets available to new `Listener`s. Those that took them must be closed.
  package static func giveBack() {
    for descriptor in held ?? [] { _ = fcntl(descriptor, F_SETFD, 0) }
    held?.removeAll()
  }

  /// A socket from outside is bound to this address, and no `Listener` has taken it.
  package static func isInherited(_ address: SocketAddress) -> Bool {
    inherited.contains { isBound($0, to: address) }
  }

  /// Closes the held and kept sockets, so that a process that is stopping queues no connections that it will never accept.
  package static func release() {
    for descriptor in (held.take() ?? []).union(openDescriptors().filter(isKept)) { close(descriptor) }
  }

  /// A socket from outside that is bound to this address; nil if there is none. The caller owns it.
  static func take(_ address: SocketAddress) -> Int32? {
    guard let descriptor = inherited.first(where: { isBound($0, to: address) }) else { return nil }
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

  /// Replaces `LISTEN_PID` for a child process, whose ID is not known before it starts.
  package static let parentVariable: String = "LISTEN_PARENT_PID"

  /// The process is a child that an upgrade has started, and shares its parent's sockets.
  package static var areBorrowed: Bool { number(parentVariable) == getppid() }

  /// Those that no `Listener` has taken.
  static var inherited: [Int32] {
    guard number("LISTEN_PID") == getpid() || areBorrowed, let count = number("LISTEN_FDS"), count > 0 else {
      return []
    }
    return (first..<(first + min(count, 1_000))).filter(isKept)
  }

  private static func number(_ name: String) -> Int32? { ProcessEnvironment[name].flatMap { Int32($0) } }

  /// All listening sockets of the process. A held one appears twice.
  package static var all: [Int32] { openDescriptors().filter(isListening) }

  /// Keeps listening sockets open for the next version of the program, also when their `Listener`s close.
  package static func keep(_ descriptors: [Int32] = all) {
    for descriptor in descriptors where held?.contains(descriptor) != true {
      _ = fcntl(descriptor, F_DUPFD, first)
    }
  }

  /// True if the next version will have a socket with this address.
  static func isKept(_ address: SocketAddress) -> Bool {
    areBorrowed || openDescriptors().contains { isKept($0) && self.address(of: $0) == address }
  }

  /// Renumbers the kept sockets and names them in the environment. This overwrites other descriptors, so exec must follow.
  package static func prepareExec() {
    let kept = openDescriptors().filter(isKept)
    let end = first + Int32(kept.count)
    // In two steps, because a kept socket may already have the number that another one is to get.
    for (index, descriptor) in kept.map({ fcntl($0, F_DUPFD_CLOEXEC, end) }).enumerated() {
      dup2(descriptor, first + Int32(index))
    }
    for descriptor in openDescriptors() where descriptor >= end { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
    setenv("LISTEN_FDS", String(kept.count), 1)
    setenv("LISTEN_PID", String(getpid()), 1)
  }

  // MARK: A changed address

  /// Those of `sockets` that have the port of `wanted`, where one of the two addresses is the wildcard.
  static func overlapping(_ wanted: SocketAddress, among sockets: [Int32]) -> [Int32] {
    sockets.filter {
      let bound = address(of: $0)
      return wanted.port != 0 && bound.port == wanted.port && bound.isWildcard != wanted.isWildcard
    }
  }

  /// Lets `bind` use the port of these sockets. The kernel allows overlapping addresses only while all sockets have SO_REUSEPORT.
  static func sharing<Value>(_ sockets: [Int32], _ bind: () throws(EventError) -> Value) throws(EventError)
    -> Value
  {
    let exclusive = sockets.filter { !isSet(SO_REUSEPORT, on: $0) }
    for socket in exclusive { setOption(socket, SOL_SOCKET, SO_REUSEPORT, 1) }
    defer { for socket in exclusive { setOption(socket, SOL_SOCKET, SO_REUSEPORT, 0) } }
    return try bind()
  }

  // MARK: The kernel's knowledge

  static func isBound(_ descriptor: Int32, to wanted: SocketAddress) -> Bool {
    let bound = address(of: descriptor)
    return bound == wanted || bound.isWildcard && wanted.isWildcard && bound.port == wanted.port
  }

  private static func isListening(_ descriptor: Int32) -> Bool { isSet(SO_ACCEPTCONN, on: descriptor) }

  private static func isSet(_ option: Int32, on descriptor: Int32) -> Bool {
    var value: Int32 = 0
    var size = socklen_t(MemoryLayout<Int32>.size)
    return getsockopt(descriptor, SOL_SOCKET, option, &value, &size) == 0 && value != 0
  }

  /// A listening socket that exec does not close.
  private static func isKept(_ descriptor: Int32) -> Bool {
    isListening(descriptor) && fcntl(descriptor, F_GETFD) & FD_CLOEXEC == 0
  }

  static func address(of descriptor: Int32) -> SocketAddress {
    SocketAddress.reading { getsockname(descriptor, $0, $1) }.address
  }
}
