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
  package var address: SocketAddress { socket.address }
  /// A connection was accepted. Keep the socket; set its delegate and call `resumeReading`.
  package var onAccept: ((Socket) -> Void)?
  /// The system refused (EMFILE and the like); accepting pauses for `Limits.Server.acceptRetryInterval`.
  package var onError: ((EventError) -> Void)?
  package let budget: ConnectionBudget

  private let loop: EventLoop
  private let network: any Network
  private let socket: ListeningSocket
  private var handle: EventHandle?
  private var pause: Timer?
  private var isOpen = true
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
    network = loop.network
    socket = try network.listen(at: wanted, reusesPort: reusesPort)
    handle = EventHandle(
      loop, .readable(socket.descriptor),
      { _, _, context in withTarget(context, Listener.self) { $0.readable() } }, self)
    pause = Timer(loop) { [unowned self] in start() }
  }

  deinit { close() }

  package func start() { handle?.add() }

  package func stop() { handle?.remove() }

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
    let (accepted, peer) = network.accept(from: socket)
    return accepted < 0 ? nil : Socket(loop, accepted, peer: peer)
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
    network.close(socket)
  }
}
