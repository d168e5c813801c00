import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTLS
import Glibc

/// A client whose TLS handshake begins.
struct AcceptedClient {
  var descriptor: Int32
  var peer: SocketAddress
  var tls: TLSContext
  /// It may also speak without TLS.
  var takesPlain: Bool
  var isPeerPort: Bool
  /// What it has sent already.
  var first: Bytes
}

/// A client whose TLS handshake is done.
struct HandshakeResult {
  var descriptor: Int32
  /// Nil for a client that does not use TLS, where that is allowed.
  var session: TLSSession?
  /// Bytes that followed. The session may hold more.
  var first = Bytes()

  func close() { localNetwork.value.close(descriptor) }
}

/// Threads for the TLS handshakes of incoming connections. A handshake takes half a millisecond of processor time and seven system calls, so
/// many clients that reconnect at once would block the loop. The loop only accepts them, and gets them back when they can send requests.
///
/// The first handshake starts the threads.
final class HandshakeThreads {
  private let loop: EventLoop
  private let count: Int
  private let givesWay: Bool
  private let log: Log
  private var threads: [HandshakeThread] = []
  private lazy var wake = Wake()
  private var watch: WakeWatch?

  init(_ loop: EventLoop, isPeerPort: Bool, log: Log) {
    self.loop = loop
    // One CPU is left to the loop if there are several.
    count = isPeerPort ? 1 : max(1, min(Limits.Server.handshakeThreads, processorCount - 1))
    // Connected clients have priority over new ones. Peers do not wait, because nobody is served until they are connected.
    givesWay = !isPeerPort
    self.log = log
  }

  deinit { for thread in threads { thread.end() } }

  /// Gives a client to the thread that has the fewest. Calls `done` on the loop later, with nil if the client is gone.
  func shakeHands(_ client: AcceptedClient, _ done: @escaping (HandshakeResult?) -> Void) -> PendingHandshake {
    if threads.isEmpty { start() }
    let thread = threads.min { $0.clientCount < $1.clientCount } ?? threads[0]
    return thread.add(client, done, at: loop.now)
  }

  private func start() {
    threads = (0..<count).map { [wake, log] _ in HandshakeThread(loopWake: wake, givesWay: givesWay, log) }
    watch = wake.watch(on: loop) { [unowned self] in
      for thread in threads { thread.receive() }
    }
  }
}

/// A handshake on its thread, as the loop sees it.
struct PendingHandshake {
  fileprivate let thread: HandshakeThread
  fileprivate let number: Int
  /// When the client began to send nothing.
  fileprivate let silentSince: AtomicInstant

  /// Lets the thread close the connection. It calls `done` afterwards.
  func cancel() { thread.cancel(number) }

  func evictionRank(at now: Instant) -> EvictionRank {
    EvictionRank(unfinishedSince: silentSince.value, min(now, thread.servedUntil.value))
  }
}

/// A thread for handshakes, as the loop sees it.
private final class HandshakeThread {
  private let mailboxes: HandshakeWorker.Mailboxes
  /// The thread has handled all that clients had sent by this time.
  let servedUntil = AtomicInstant()
  private var callers: [Int: (HandshakeResult?) -> Void] = [:]
  private var lastNumber = 0

  init(loopWake: Wake, givesWay: Bool, _ log: Log) {
    let mailboxes = HandshakeWorker.Mailboxes(loopWake: loopWake)
    self.mailboxes = mailboxes
    _ = Thread(name: "etcd-tls", givesWay: givesWay) { [servedUntil] in
      HandshakeWorker(mailboxes, servedUntil, log).run()
    }
  }

  var clientCount: Int { callers.count }

  func add(
    _ client: AcceptedClient, _ done: @escaping (HandshakeResult?) -> Void, at now: Instant
  ) -> PendingHandshake {
    lastNumber += 1
    callers[lastNumber] = done
    let silentSince = AtomicInstant(now)
    mailboxes.toThread.post(.shakeHands(lastNumber, TransferBox(client), silentSince))
    return PendingHandshake(thread: self, number: lastNumber, silentSince: silentSince)
  }

  func cancel(_ number: Int) { mailboxes.toThread.post(.cancel(number)) }

  func receive() {
    for (number, result) in mailboxes.toLoop.takeAll() { callers.removeValue(forKey: number)?(result?.value) }
  }

  func end() { mailboxes.toThread.post(.end) }
}
