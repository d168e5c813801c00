import CEtcdLibevent
import CEtcdShim
import EtcdBase
import Glibc

/// The number of connections that may be open at once, over all listeners that share the budget.
package final class ConnectionBudget {
  package let limit: Int
  package private(set) var used = 0
  /// Called when a new connection finds the budget used up. Closes an accepted connection that is idle and calls `release` for it.
  package var evictOne: (() -> Eviction)?
  fileprivate var waiting: [() -> Void] = []

  package enum Eviction {
    case done
    /// The remaining connections are so new that their first bytes may not be read yet.
    case inNextTurn
    /// All connections are in use.
    case impossible
  }

  package init(limit: Int) { self.limit = limit }

  /// Call once for each accepted connection that ended.
  package func release() {
    used -= 1
    invariant(used >= 0, "more connections released than accepted")
    for resume in exchange(&waiting, with: []) { resume() }
  }

  /// Counts a connection that another thread has accepted. False if there is no place for it.
  package func take() -> Bool { acquire() == .done }

  /// Counts one more connection. Only `.done` allows it.
  fileprivate func acquire() -> Eviction {
    if used >= limit {
      let eviction = evictOne?() ?? .impossible
      guard eviction == .done, used < limit else { return eviction == .done ? .impossible : eviction }
    }
    used += 1
    return .done
  }
}

/// Accepts connections on one address.
///
/// At the budget's limit a new connection replaces an idle one. While all are in use, new connections wait in the kernel's
/// backlog, as with Go's netutil.LimitListener.
package final class Listener {
  /// The bound address. For port 0 it holds the port that the system chose.
  package let address: SocketAddress
  /// A connection was accepted. Keep the socket; set its delegate and call `resumeReading`.
  package var onAccept: ((Socket) -> Void)?
  /// The system refused (EMFILE and the like); accepting pauses for `Limits.Server.acceptRetryInterval`.
  package var onError: ((EventError) -> Void)?
  package let budget: ConnectionBudget

  private unowned let loop: EventLoop
  /// -1 in a virtual network.
  private let descriptor: Int32
  private var handle: EventHandle?
  private var pause: Timer?
  private var isOpen = true
  /// A unix socket's path belongs to this listener, not to systemd or the program's former version.
  private let ownsPath: Bool
  /// The budget will call `start` when a connection has ended.
  private var awaitsRelease = false

  /// Binds and listens, unless the process was started with a socket for this address. Accepting starts with `start`. A stale unix
  /// socket is removed first.
  ///
  /// - Parameter reusesPort: other processes may listen at the same address, if they set this too (SO_REUSEPORT).
  package init(
    _ loop: EventLoop, _ wanted: SocketAddress, budget: ConnectionBudget = ConnectionBudget(limit: .max),
    reusesPort: Bool = false
  ) throws(EventError) {
    self.loop = loop
    self.budget = budget
    if let network = loop.network {
      ownsPath = false
      descriptor = -1
      address = try network.bind(wanted)
    } else if let inherited = ListeningSockets.take(wanted) {
      ownsPath = false
      (descriptor, address) = (inherited, wanted)
    } else {
      ownsPath = true
      let former = ListeningSockets.overlapping(wanted, among: ListeningSockets.inherited)
      (descriptor, address) = try Self.bind(wanted, beside: former, reusesPort: reusesPort, listens: true)
      // The kernel prefers a specific address, so those sockets would keep getting the connections.
      if wanted.isWildcard { for socket in former { Glibc.close(socket) } }
    }
    if descriptor >= 0 {
      if wanted.family != AF_UNIX { setTCPOptions(descriptor) }
      handle = EventHandle(
        loop, descriptor, EV_READ | EV_PERSIST,
        { _, _, context in withTarget(context, Listener.self) { $0.readable() } }, self)
    }
    pause = Timer(loop) { [unowned self] in start() }
  }

  deinit { close() }

  /// The reason why listening at `wanted` would fail now, or nil. Accepts no connection. Does not check unix sockets.
  package static func obstacle(to wanted: SocketAddress, reusesPort: Bool = false) -> EventError? {
    if case .unix = wanted.kind { return nil }
    let own = ListeningSockets.all
    if own.contains(where: { ListeningSockets.isBound($0, to: wanted) }) { return nil }
    do throws(EventError) {
      let former = ListeningSockets.overlapping(wanted, among: own)
      Glibc.close(try bind(wanted, beside: former, reusesPort: reusesPort, listens: false).0)
      return nil
    } catch { return error }
  }

  /// Whether listening at `wanted` would take no connections from another socket, as sharing a port or replacing a unix socket does.
  package static func isUncontested(_ wanted: SocketAddress) -> Bool {
    if ListeningSockets.isInherited(wanted) { return true }
    if case .unix(let path) = wanted.kind { return access(path, F_OK) != 0 }
    return ListeningSockets.overlapping(wanted, among: ListeningSockets.inherited).isEmpty
      && obstacle(to: wanted) == nil
  }

  /// - Parameter former: sockets of the previous configuration that overlap with `wanted`, such as 0.0.0.0 with 127.0.0.1.
  private static func bind(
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
    if listens, listen(descriptor, Limits.Server.backlog) != 0 { throw failure(of: "listen") }
    let (result, bound) = SocketAddress.reading { getsockname(descriptor, $0, $1) }
    return (descriptor, result == 0 ? bound : wanted)
  }

  package func start() {
    guard isOpen else { return }
    handle?.add()
    loop.network?.notify(at: address) { [weak self] in self?.readable() }
  }

  package func stop() {
    handle?.remove()
    loop.network?.notify(at: address, nil)
  }

  private func readable() {
    for _ in 0..<Limits.Server.acceptsPerTurn {
      switch budget.acquire() {
      case .done: break
      case .inNextTurn: return goOnNextTurn()
      case .impossible: return awaitBudget()
      }
      guard let socket = accept() else {
        let code = errno
        budget.release()
        return refused(code)
      }
      if let onAccept { onAccept(socket) } else { budget.release() }
      if !isOpen { return }
    }
  }

  /// The next connection; nil on failure, with the reason in `errno`.
  private func accept() -> Socket? {
    if let network = loop.network {
      errno = EAGAIN
      return network.accept(at: address).map { Socket(loop, $0.link, peer: $0.peer) }
    }
    let (accepted, peer) = SocketAddress.reading { cshim_accept4(descriptor, $0, $1) }
    return accepted < 0 ? nil : Socket(loop, accepted, peer: peer, isNew: false)
  }

  private func goOnNextTurn() {
    stop()
    pause?.once(after: .milliseconds(1))
  }

  private func awaitBudget() {
    stop()
    if !awaitsRelease {
      awaitsRelease = true
      budget.waiting.append { [weak self] in
        self?.awaitsRelease = false
        self?.start()
      }
    }
    // A connection that is in use now may become idle soon. No event reports that.
    if budget.evictOne != nil { pause?.once(after: Limits.Server.acceptRetryInterval) }
  }

  private func refused(_ code: Int32) {
    if code == EAGAIN || code == EINTR || code == ECONNABORTED { return }
    stop()
    pause?.once(after: Limits.Server.acceptRetryInterval)
    onError?(EventError("accept \(address.network) \(address)", call: "accept4", errno: code))
  }

  /// Stops accepting and releases the address. Removes the path of a unix socket.
  package func close() {
    guard isOpen else { return }
    isOpen = false
    pause = nil
    handle = nil
    if let network = loop.network { return network.unbind(address) }
    Glibc.close(descriptor)
    if ownsPath, case .unix(let path) = address.kind, !ListeningSockets.isKept(address) { unlink(path) }
  }
}

let SOCK_STREAM_ = Int32(SOCK_STREAM.rawValue)
let SOCK_DGRAM_: Int32 = Int32(SOCK_DGRAM.rawValue)
let SOCK_NONBLOCK_ = Int32(SOCK_NONBLOCK.rawValue)
let SOCK_CLOEXEC_ = Int32(SOCK_CLOEXEC.rawValue)
