import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTransport

/// The ports on which a proxy serves its clients and its own pages.
package final class DownstreamServer {
  package let http: HTTPServer
  private let loop: EventLoop
  package private(set) var contexts: [ServerContext] = []
  private var ticker: Timer?
  private var drainTimer: Timer?

  package init(_ loop: EventLoop, _ http: HTTPServer) {
    self.loop = loop
    self.http = http
  }

  /// The rules of a port. Its connections count their bytes together with those of the other ports.
  package func makeContext(_ handler: any ExchangeHandler) -> ServerContext {
    let context = ServerContext(handler: handler)
    context.budget = http.bytes
    contexts.append(context)
    return context
  }

  /// Accepts connections from now on. Calls `everySecond` with the rules of all ports.
  package func start(everySecond: @escaping ([ServerContext]) -> Void = { _ in }) {
    ticker = Timer(loop, every: .seconds(1)) { [unowned self] in
      http.tick(at: loop.now)
      everySecond(contexts)
    }
    http.start()
  }

  /// Accepts no new connections, and calls `done` when the open ones have ended.
  package func drain(_ done: @escaping () -> Void) {
    http.drain()
    drainTimer = Timer(loop, every: .milliseconds(20)) { [unowned self] in
      guard http.connectionCount == 0 else { return }
      drainTimer = nil
      done()
    }
  }
}
