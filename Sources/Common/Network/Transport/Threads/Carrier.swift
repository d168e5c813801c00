import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// The part of an I/O thread that runs on it: reads from its sockets and writes to them.
final class Carrier {
  let loop = EventLoop()
  /// For the loop that has the connections.
  var output = CarriedEvents()
  private let shared: IOThread.Shared
  private var sockets: [Int: CarriedSocket] = [:]
  /// Removed in this turn. A socket may be at work when it is removed.
  private var removed: [CarriedSocket] = []
  private var spare = SpareEvents()
  private var watch: WakeWatch?
  private var ticker: Timer?

  init(_ shared: IOThread.Shared) { self.shared = shared }

  /// Returns when the thread is to end.
  func run() {
    watch = shared.mailboxes.toThread.wake.watch(on: loop) { [unowned self] in receive() }
    ticker = Timer(loop, every: .seconds(1)) { [unowned self] in
      for socket in Array(sockets.values) { socket.tick(at: loop.now) }
    }
    loop.onTurnEnd = { [unowned self] in deliver() }
    loop.run()
    loop.close()
  }

  private func receive() {
    // Read first, so that output which was posted before the stop is still sent.
    let isEnding = shared.isEnding.value > 0
    for box in shared.mailboxes.toThread.takeAll() {
      let events = box.value
      for moved in events.moved { sockets[moved.connection] = CarriedSocket(moved, self) }
      events.forEach { event, bytes in sockets[event.connection]?.handle(event, bytes) }
      spare.keep(events)
    }
    if isEnding { loop.stop() }
  }

  func remove(_ connection: Int) {
    if let socket = sockets.removeValue(forKey: connection) { removed.append(socket) }
  }

  private func deliver() {
    if !removed.isEmpty { removed = [] }
    guard !output.isEmpty else { return }
    shared.undelivered.add(output.byteCount)
    shared.mailboxes.toLoop.post(TransferBox(output))
    output = spare.take()
    // The loop has more than enough to do. Clients wait in the kernel meanwhile.
    while shared.undelivered.value > Limits.IOThread.undeliveredBytes, shared.isEnding.value == 0 {
      System.sleep(for: Limits.IOThread.overloadPause)
    }
  }
}
