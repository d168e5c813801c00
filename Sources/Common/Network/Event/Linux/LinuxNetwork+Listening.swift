import CEtcdShim
import EtcdBase
import Glibc

extension LinuxNetwork {
  /// Binds and listens, unless the process was started with a socket for this address. A stale unix socket is removed first.
  func listen(at wanted: SocketAddress, reusesPort: Bool) throws(EventError) -> ListeningSocket {
    let listener: ListeningSocket
    if let inherited = ListeningSockets.take(wanted) {
      listener = ListeningSocket(inherited, wanted, isInherited: true)
    } else {
      let former = ListeningSockets.overlapping(wanted, among: ListeningSockets.inherited)
      let (descriptor, address) = try Self.bind(wanted, beside: former, reusesPort: reusesPort, listens: true)
      listener = ListeningSocket(descriptor, address)
      // The kernel prefers a specific address, so those sockets would keep getting the connections.
      if wanted.isWildcard { for socket in former { Glibc.close(socket) } }
    }
    if wanted.family != AF_UNIX { setTCPOptions(listener.descriptor) }
    return listener
  }

  func accept(from listener: ListeningSocket) -> (descriptor: Int32, peer: SocketAddress) {
    let (descriptor, peer) = SocketAddress.reading { cshim_accept4(listener.descriptor, $0, $1) }
    return (descriptor, peer)
  }

  func close(_ listener: ListeningSocket) {
    Glibc.close(listener.descriptor)
    guard !listener.isInherited, case .unix(let path) = listener.address.kind else { return }
    if !ListeningSockets.isKept(listener.address) { unlink(path) }
  }

  func isUncontested(_ wanted: SocketAddress) -> Bool {
    if ListeningSockets.isInherited(wanted) { return true }
    if case .unix(let path) = wanted.kind { return access(path, F_OK) != 0 }
    return ListeningSockets.overlapping(wanted, among: ListeningSockets.inherited).isEmpty
      && Listener.obstacle(to: wanted) == nil
  }

  /// - Parameter former: sockets of the previous configuration that overlap with `wanted`, such as 0.0.0.0 with 127.0.0.1.
  fileprivate static func bind(
    _ wanted: SocketAddress, beside former: [Int32], reusesPort: Bool, listens: Bool
  ) throws(EventError) -> (Int32, SocketAddress) {
    let (descriptor, address) = try ListeningSockets.sharing(former) { () throws(EventError) in
      try bindEveryFamily(wanted, reusesPort: reusesPort || !former.isEmpty, listens: listens)
    }
    if !reusesPort, !former.isEmpty { setOption(descriptor, SOL_SOCKET, SO_REUSEPORT, 0) }
    return (descriptor, address)
  }

  /// As in Go, `0.0.0.0` and `::` both mean all addresses, of IPv6 too where the system has it.
  private static func bindEveryFamily(
    _ wanted: SocketAddress, reusesPort: Bool, listens: Bool
  ) throws(EventError) -> (Int32, SocketAddress) {
    guard wanted.isWildcard else { return try bind(wanted, reusesPort: reusesPort, listens: listens) }
    do throws(EventError) {
      return try bind(.ip(SocketAddress.anyIPv6, port: wanted.port), reusesPort: reusesPort, listens: listens)
    } catch {
      // Another listener may have the port on an IPv6 address.
      guard wanted.family == AF_INET || error.errno == EAFNOSUPPORT else { throw error }
      return try bind(.ip([0, 0, 0, 0], port: wanted.port), reusesPort: reusesPort, listens: listens)
    }
  }

  private static func bind(
    _ wanted: SocketAddress, reusesPort: Bool, listens: Bool
  ) throws(EventError) -> (Int32, SocketAddress) {
    let action = "listen \(wanted.network) \(wanted)"
    let descriptor = socket(wanted.family, SOCK_STREAM_ | SOCK_NONBLOCK_ | SOCK_CLOEXEC_, 0)
    guard descriptor >= 0 else { throw EventError(action, call: "socket", errno: errno) }
    // Only a socket or an empty file: a mistyped path must not cost a file.
    var status: stat = stat()
    if case .unix(let path) = wanted.kind, lstat(path, &status) == 0,
      status.st_mode & S_IFMT == S_IFSOCK || status.st_size == 0
    {
      unlink(path)
    }
    setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
    if reusesPort { setOption(descriptor, SOL_SOCKET, SO_REUSEPORT, 1) }
    if wanted.family == AF_INET6 {
      // The wildcard serves IPv4 too, as Go's does; a literal IPv6 address does not.
      setOption(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, wanted.host == "::" ? 0 : 1)
    }
    func failure(of call: String) -> EventError {
      defer { Glibc.close(descriptor) }
      return EventError(action, call: call, errno: errno)
    }
    guard wanted.withC({ Glibc.bind(descriptor, $0, $1) }) == 0 else { throw failure(of: "bind") }
    if listens, Glibc.listen(descriptor, Limits.Server.backlog) != 0 { throw failure(of: "listen") }
    let (result, bound) = SocketAddress.reading { getsockname(descriptor, $0, $1) }
    return (descriptor, result == 0 ? bound : wanted)
  }
}

extension Listener {
  /// The reason why listening at `wanted` would fail now, or nil. Accepts no connection. Does not check unix sockets.
  package static func obstacle(to wanted: SocketAddress, reusesPort: Bool = false) -> EventError? {
    if case .unix = wanted.kind { return nil }
    let own = ListeningSockets.all
    if own.contains(where: { ListeningSockets.isBound($0, to: wanted) }) { return nil }
    do throws(EventError) {
      let former = ListeningSockets.overlapping(wanted, among: own)
      Glibc.close(try LinuxNetwork.bind(wanted, beside: former, reusesPort: reusesPort, listens: false).0)
      return nil
    } catch { return error }
  }
}
