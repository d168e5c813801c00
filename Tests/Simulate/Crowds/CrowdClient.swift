import EtcdBase
import EtcdHTTP
import EtcdWire

/// One client of a `Crowd`. It never retries: each request must get its data, or a denial that its user deserves.
final class CrowdClient {
  private enum Kind { case waiter, v2Lister, ranger, watcher }

  private let crowd: Crowd
  private let caller: Caller
  private let kind: Kind
  private let user: String
  /// The second prefix has a quarter of the keys.
  private let prefix: Bytes = chance.among(Keys.all.start, Keys.all.start, Keys.key(1))
  private let usesJSON: Bool = chance.oneIn(4)
  private let sendsPassword: Bool = chance.oneIn(2)
  private let version: ClientConnection.Version = chance.among(.http1, .http1, .http2)
  /// After its first request in the crowd, it leaves, or does not read its socket again.
  private let stopsReading: Bool = chance.oneIn(6)
  /// Of the last list from `/kv/`.
  private var tag: String?

  /// - Parameter token: nil without authentication.
  init(_ number: Int, in crowd: Crowd, token: Token?) {
    self.crowd = crowd
    user = token?.user ?? ""
    caller = Caller("client \(number) of the crowd")
    caller.use(crowd.host)
    caller.token = token
    let waits = crowd.host.traits.servesKV && chance.oneIn(2)
    kind = waits ? .waiter : chance.among(.v2Lister, .v2Lister, .ranger, .ranger, .watcher)
  }

  private var range: RangeRequest {
    RangeRequest(key: prefix, rangeEnd: prefix.dropLast() + [prefix[prefix.count - 1] + 1])
  }
  private var password: HeaderList { user.isEmpty ? [:] : basicAuthentication(as: user) }

  func run() {
    defer { caller.disconnect() }
    if kind == .watcher { return watch() }
    if !stopsReading { crowd.readerCount += 1 }
    // This also connects.
    read(waits: false)
    if kind != .waiter || tag == nil { caller.wait(atMost: crowd.start - now) }
    guard !stopsReading else {
      _ = begin(waits: true)
      return stall()
    }
    read(waits: true)
    for _ in 0..<(crowd.isSlow ? 1 : 4) {
      caller.wait(atMost: max(crowd.start - now, .zero) + chance.span(upTo: .milliseconds(100)))
      read(waits: chance.oneIn(2))
    }
    crowd.readerCount -= 1
  }

  private func stall() {
    // Others may be sharing the read or the watch that this client has begun.
    guard chance.oneIn(2) else {
      caller.wait(atMost: chance.span(upTo: max(crowd.start - now, .zero) + .milliseconds(50)))
      return
    }
    // The request is sent in this turn.
    caller.wait(atMost: .zero)
    while !crowd.isOver { sleep(.milliseconds(500)) }
    counts.add("clients that do not read")
  }

  // MARK: Lists

  private func read(waits: Bool) {
    counts.add("requests of crowds")
    guard kind != .ranger else {
      let reply = caller.run(TxnRequest(only: .requestRange(range)), asJSON: usesJSON, timeout: Crowd.patience)
      expect(
        reply.value?.header?.staleSeconds == 0 || reply.failure?.message == Failure.permissionDenied,
        "\(caller.name) at \(crowd.host.name) gets no current range: \(reply.failure?.description ?? "stale")")
      return
    }
    let isLinearizable = kind == .waiter || chance.oneIn(3)
    // A member's own state includes every write that it has acknowledged.
    let applied = (crowd.host as? MemberHost).map { Int($0.appliedIndex) } ?? 0
    let stream = begin(waits: waits, isQuorum: isLinearizable)
    caller.wait(atMost: Crowd.patience) { stream.isOver }
    say(stream.outcome)
    expect(
      stream.isOver && stream.failure == nil && [200, 401, 403].contains(stream.status)
        && stream.staleSeconds == 0, "a crowd costs a response: \(stream.outcome)\n\(world.summary)")
    let window = (isLinearizable ? stream.attempt.floor : applied)...truth.index
    if kind == .waiter { checkList(stream, in: window) } else { checkDirectory(stream, in: window) }
  }

  private func begin(waits: Bool, isQuorum: Bool = false) -> Stream {
    switch kind {
    case .ranger, .watcher: return caller.start("KV/Range", range, timeout: nil)
    case .v2Lister: return get("/v2/keys/app?recursive=true&quorum=\(isQuorum)", password)
    case .waiter:
      let token = caller.token
      defer { caller.token = token }
      if sendsPassword { caller.token = nil }
      var headers = sendsPassword ? password : [:]
      let path = "/kv/?key=\(String(utf8: prefix))&prefix"
      guard waits, let tag else { return get(path, headers) }
      headers.add("if-none-match", tag)
      return get(path + "&wait=10m", headers)
    }
  }

  private func get(_ path: String, _ headers: HeaderList) -> Stream {
    caller.begin("GET", path, headers: headers, body: nil, version: version, timeout: nil)
  }

  private func checkList(_ stream: Stream, in window: ClosedRange<Int>) {
    let keys = KeyRange(range.key, range.rangeEnd)
    let mayRead = { [user] (state: State) in state.access.permits(user, toRead: keys) }
    // A mirror caches permissions for less than a second.
    let recent = truth.index(at: stream.attempt.sentAt - .seconds(1))...truth.index
    tag = stream.status == 200 ? stream.headers["etag"] : nil
    guard stream.status == 200 else {
      expect(truth.explains(recent) { !mayRead($0) }, "\(user) is denied its keys: \(stream.outcome)")
      return
    }
    let values = stream.listedValues
    let matches = { (state: State) in state.pairs.filter { keys.contains($0.key) }.map(\.value) == values }
    expect(truth.explains(window, matches), "no state in \(truth.describe(window)) explains: \(stream.outcome)")
    expect(
      truth.explains(recent) { mayRead($0) && matches($0) },
      "\(user) gets keys without the permission: \(stream.outcome)")
  }

  private func checkDirectory(_ stream: Stream, in window: ClosedRange<Int>) {
    let mayRead = user.isEmpty || user == "root"
    expect(mayRead == (stream.status == 200), "the v2 permissions of \(user) contradict: \(stream.outcome)")
    guard mayRead else { return }
    let values = stream.v2Values
    expect(
      truth.explains(window) { $0.v2Values == values },
      "no state in \(truth.describe(window)) explains: \(stream.outcome)")
  }

  // MARK: Watches

  /// Half of the watches begin with the crowd, from an earlier revision.
  private func watch() {
    var request = WatchCreateRequest(key: range.key, rangeEnd: range.rangeEnd, prevKv: chance.oneIn(4))
    if chance.oneIn(2) {
      // This connects.
      _ = caller.call("/grpc.health.v1.Health/Check", HealthCheckRequest()) as (Reply<HealthCheckResponse>, _)
      caller.wait(atMost: crowd.start - now)
      request.startRevision = truth.state.revision - Int64(chance.below(5))
    }
    let creation = WatchRequest(requestUnion: .createRequest(request))
    let stream =
      usesJSON
      ? caller.begin("POST", "/v3/watch", body: creation.json(), version: .http2, timeout: nil)
      : caller.open("Watch/Watch")
    if stream.isGRPC { stream.send(creation) }
    guard !stopsReading else { return stall() }
    crowd.watcherCount += 1
    follow(WatchTruth(request), on: stream)
    crowd.watcherCount -= 1
  }

  private func follow(_ watch: WatchTruth, on stream: Stream) {
    let mayRead = user != Crowd.stranger && user != Crowd.leavingUser
    var wroteAt = now
    while true {
      caller.wait(atMost: .milliseconds(500)) { stream.hasMessage || stream.isOver }
      var isCanceled = false
      while let response: WatchResponse = stream.isGRPC ? stream.takeMessage() : stream.takeLine() {
        watch.receive(response, of: stream.attempt)
        isCanceled = isCanceled || response.canceled
      }
      if isCanceled || stream.isOver {
        expect(!mayRead, "a crowd costs a watch: \(stream.outcome)\n\(world.summary)")
        return
      }
      guard let revision = crowd.lastRevision else {
        wroteAt = now
        continue
      }
      if !mayRead || watch.isComplete(through: revision) { return }
      expect(now - wroteAt < Crowd.patience, "\(stream.attempt) does not get revision \(revision)")
    }
  }
}

extension Stream {
  var outcome: String {
    let result = failure.map { "fails: \($0)" } ?? "has status \(status) and \(String(utf8: body.prefix(200)))"
    return "\(attempt) \(isOver ? result : "is still open")"
  }
}
