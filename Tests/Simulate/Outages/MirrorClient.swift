import EtcdBase
import EtcdWire

/// A drill's connection to one mirror. It can send each request with another token. `truth` checks all replies.
struct MirrorClient {
  let proxy: ProxyHost
  private let caller: Caller = Caller("the drill")

  init(_ proxy: ProxyHost) {
    self.proxy = proxy
    caller.use(proxy)
  }

  var name: String { proxy.name }

  func logIn(as user: String, password: String? = nil, timeout: TimeSpan = .seconds(8)) -> Reply<Token> {
    caller.user = user
    return caller.logIn(password: password, timeout: timeout)
  }

  func read(
    key number: Int = 0, with token: Token?, isSerializable: Bool = false, timeout: TimeSpan = .seconds(8)
  ) -> Reply<TxnResponse> {
    caller.token = token
    let range = RangeRequest(key: Keys.key(number), serializable: isSerializable)
    return caller.run(TxnRequest(only: .requestRange(range)), timeout: timeout)
  }

  /// Watches key 0 for a second during an outage. Returns whether the watch was created.
  @discardableResult
  func watch(from revision: Int64, with token: Token?) -> Bool {
    caller.token = token
    var request = WatchCreateRequest(key: Keys.key(0), startRevision: revision)
    let watch = WatchTruth(request, isInOutage: true)
    request.key = caller.local(request.key)
    let stream = caller.open("Watch/Watch")
    defer { stream.cancel() }
    stream.send(WatchRequest(requestUnion: .createRequest(request)))
    caller.wait(atMost: .seconds(1)) { stream.isOver }
    var wasCreated = false
    while let response: WatchResponse = stream.takeMessage() {
      say("\(stream.attempt): \(shown(response).prefix(400))")
      watch.receive(response, of: stream.attempt)
      wasCreated = wasCreated || watch.isCreated
    }
    return wasCreated
  }

  /// Returns as soon as the new process accepts connections.
  func restart() {
    disconnect()
    let starts = proxy.starts
    if chance.oneIn(2) { proxy.stop() } else { proxy.kill(losesPower: chance.oneIn(2)) }
    expectSoon("restart") { proxy.starts > starts && caller.fetch("GET", "/proxy/metrics").failure == nil }
  }

  func disconnect() { caller.disconnect() }

  func expect(_ holds: Bool, _ problem: @autoclosure () -> String) {
    if !holds { finding("\(name) \(problem())\n\(proxy.lines.joined(separator: "\n"))") }
  }

  func expectSoon(_ goal: String, _ isDone: () -> Bool) {
    expect(poll(atMost: .seconds(60), every: .milliseconds(200), until: isDone), "does not \(goal)")
  }
}
