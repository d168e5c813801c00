import EtcdBase
import EtcdEvent
import EtcdPlatform

/// A thread that copies the bytes of its share of the connections. The gateway's loop chooses their members and connects them.
final class GatewayThread {
  private enum Task: Sendable {
    case add(number: Int, downstream: Int32, upstream: Int32, first: Bytes, SocketPair.Traffic)
    case close(number: Int)
    case end
  }

  /// The thread reports the numbers of the connections that have ended.
  private typealias Mailboxes = ThreadMailboxes<Task, Int>

  let totals = GatewayTotals()
  private let mailboxes: Mailboxes
  private let thread: Thread
  private var watch: WakeWatch?
  private var lastNumber = 0
  private var onEnd: [Int: () -> Void] = [:]

  init(_ loop: EventLoop) {
    let mailboxes = Mailboxes()
    self.mailboxes = mailboxes
    thread = Thread(name: "etcd-gateway") { [totals] in Copier(totals, mailboxes).run() }
    watch = mailboxes.toLoop.watch(on: loop) { [unowned self] in onEnd.removeValue(forKey: $0)?() }
  }

  var connectionCount: Int { onEnd.count }

  /// Gives the thread a pair of connected sockets. Calls `onEnd` when both are closed.
  func add(
    _ downstream: Socket, _ upstream: Socket, first: Bytes, _ traffic: SocketPair.Traffic,
    onEnd: @escaping () -> Void
  ) -> Int {
    lastNumber += 1
    self.onEnd[lastNumber] = onEnd
    mailboxes.toThread.post(
      .add(
        number: lastNumber, downstream: downstream.giveDescriptor(carriedBy: nil),
        upstream: upstream.giveDescriptor(carriedBy: nil), first: first, traffic))
    return lastNumber
  }

  func close(_ number: Int) { if onEnd[number] != nil { mailboxes.toThread.post(.close(number: number)) } }

  func stop() {
    mailboxes.toThread.post(.end)
    thread.join()
  }

  /// The part that runs on the thread.
  private final class Copier {
    private let loop = EventLoop()
    private let totals: GatewayTotals
    private let mailboxes: Mailboxes
    private var pairs: [Int: SocketPair] = [:]
    /// They end inside of their own events.
    private var endedPairs: [SocketPair] = []

    init(_ totals: GatewayTotals, _ mailboxes: Mailboxes) {
      self.totals = totals
      self.mailboxes = mailboxes
    }

    func run() {
      let watch = mailboxes.toThread.watch(on: loop) { [unowned self] in perform($0) }
      loop.onTurnEnd = { [unowned self] in endedPairs = [] }
      withExtendedLifetime(watch) { loop.run() }
      loop.close()
    }

    private func perform(_ task: Task) {
      switch task {
      case .add(let number, let downstream, let upstream, let first, let traffic):
        // The gateway knows the addresses.
        func socket(_ descriptor: Int32) -> Socket { Socket(loop, descriptor, peer: .unix("")) }
        pairs[number] = SocketPair(
          socket(downstream), socket(upstream), first: first, traffic, totals,
          onEnd: { [unowned self] in
            if let pair = pairs.removeValue(forKey: number) { endedPairs.append(pair) }
            mailboxes.toLoop.post(number)
          })
      case .close(let number): pairs[number]?.close()
      case .end: loop.stop()
      }
    }
  }
}
