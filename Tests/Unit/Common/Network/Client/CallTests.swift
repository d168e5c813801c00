import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire
import Testing

@testable import EtcdInternalClient
@testable import EtcdMemoryNetwork

@Suite struct CallTests {
  private let loop = EventLoop()

  private func client(_ endpoints: [String]) throws -> Client {
    try Client(loop, ClientSettings(endpoints: endpoints))
  }

  private func turn(until done: () -> Bool) {
    let limit = loop.now + .seconds(5)
    while !done(), loop.now < limit {
      loop.post {}
      loop.turn(waits: false)
    }
  }

  private func call<Query, Reply>(
    _ client: Client, _ unary: Unary<Query, Reply>, _ query: Query, within span: TimeSpan = .seconds(3)
  ) -> Result<Reply, RPCFailure>? {
    var result: Result<Reply, RPCFailure>?
    client.call(unary, query, deadline: loop.now + span) { result = $0 }
    turn { result != nil }
    return result
  }

  @Test func `contact begins anew on another connection, and after a gap`() {
    final class Connection {}
    let (first, second, start) = (Connection(), Connection(), Instant(nanoseconds: 0))
    var contact = Contact()
    let calls: [(Connection, Int64, Int64)] = [(first, 1, 1), (first, 2, 1), (second, 3, 3), (second, 9, 9)]
    for (connection, time, since) in calls {
      contact.called(on: connection, at: start + .seconds(time))
      #expect(contact.since == start + .seconds(since))
    }
  }

  @Test func `a call is answered, also when the first endpoint is dead`() throws {
    let server = try LocalServer(loop) { exchange, path, message in
      #expect(path == "/etcdserverpb.KV/Range")
      let query = try? RangeRequest(decoding: message)
      exchange.replyUnary(
        RangeResponse(kvs: [KeyValue(key: query?.key ?? [], value: [7])], count: 1).encoded())
    }
    let client = try client(["127.0.0.1:1", server.endpoint])
    for _ in 0..<3 {
      guard case .success(let reply) = call(client, EtcdRPC.range, RangeRequest(key: "k".bytes)) else {
        return #expect(Bool(false), "no reply")
      }
      #expect(reply.kvs.first?.key == "k".bytes && reply.count == 1)
    }
    #expect(server.connectionCount == 1)
  }

  @Test func `messages beyond the client's limits are refused, requests before they are sent`() throws {
    var count = 0
    let server = try LocalServer(loop) { exchange, _, _ in
      count += 1
      exchange.replyUnary(RangeResponse(kvs: [KeyValue(value: Bytes(repeating: 0, count: 200))]).encoded())
    }
    var settings = ClientSettings(endpoints: [server.endpoint])
    (settings.sendBytes, settings.receiveBytes) = (50, 100)
    let client = try Client(loop, settings)
    func status(_ key: String) throws -> StatusCode? {
      guard case .failure(let failure) = call(client, EtcdRPC.rangeOnce, RangeRequest(key: key.bytes)) else {
        return nil
      }
      return failure.status.code
    }
    #expect(try status(String(repeating: "k", count: 60)) == .resourceExhausted)
    #expect(count == 0)
    #expect(try status("k") == .resourceExhausted)
    #expect(count > 0)
  }

  @Test func `a read is repeated while a member is unavailable, a write is not`() throws {
    var count = 0
    let server = try LocalServer(loop) { exchange, path, _ in
      count += 1
      if path.hasSuffix("Range"), count == 3 { return exchange.replyUnary(RangeResponse(count: 9).encoded()) }
      exchange.replyError(14, "etcdserver: no leader")
    }
    let client = try client([server.endpoint])
    #expect(try call(client, EtcdRPC.range, RangeRequest())?.get().count == 9)
    #expect(count == 3)
    count = 0
    guard case .failure(let failure) = call(client, EtcdRPC.put, PutRequest(key: [1])) else {
      return #expect(Bool(false), "a write was repeated")
    }
    #expect(count == 1 && failure.means(.noLeader))
  }

  @Test(arguments: [RPCStatus.contextCanceled, .contextDeadlineExceeded])
  func `a write that a server cuts short is not sent again, a read is`(status: RPCStatus) throws {
    var count = 0
    let server = try LocalServer(loop) { exchange, _, _ in
      count += 1
      count <= 2
        ? exchange.replyError(Int(status.code.rawValue), status.message) : exchange.replyUnary(Bytes())
    }
    let client = try client([server.endpoint])
    #expect(throws: RPCFailure.self) { try call(client, EtcdRPC.put, PutRequest(key: [1]))?.get() }
    #expect(count == 1)
    #expect(try call(client, EtcdRPC.range, RangeRequest())?.get() != nil)
  }

  @Test(arguments: [false, true])
  func `after "no leader", a write goes to the next endpoint only if it is marked as unsent`(isUnsent: Bool)
    throws
  {
    var count = 0
    let servers = try (0..<2).map { _ in
      try LocalServer(loop) { exchange, _, _ in
        count += 1
        count == 1
          ? exchange.replyError(14, "etcdserver: no leader", isUnsent: isUnsent) : exchange.replyUnary(Bytes())
      }
    }
    var isDone = false
    let client = try client(servers.map(\.endpoint))
    client.call(EtcdRPC.put, PutRequest(key: [1]), deadline: nil, requiresLeader: true) { _ in isDone = true }
    turn { isDone }
    withExtendedLifetime((servers, client)) { #expect(count == (isUnsent ? 2 : 1)) }
  }

  @Test(arguments: [false, true])
  func `a lease counts as expired one TTL after its last confirmed renewal was sent`(isAnswered: Bool) throws {
    var reply: Timer?
    let server = try LocalServer(loop) { [loop] exchange, _, _ in
      guard isAnswered, reply == nil else { return }
      reply = Timer(loop, after: .seconds(1)) {
        exchange.sendMessage(LeaseKeepAliveResponse(id: 1, ttl: 2).encoded())
      }
    }
    var events: [String] = []
    let client = try client([server.endpoint])
    let keeper = LeaseKeeper(
      client, 1, ttl: .seconds(2), onReply: { _ in }, onEnd: { events.append("expired") })
    let limit = Timer(loop, after: .milliseconds(2_900)) { events.append("too late") }
    turn { !events.isEmpty }
    withExtendedLifetime((server, keeper, limit)) { #expect(events.first == "expired") }
  }

  @Test func `a call that was repeated after a pause is freed at its end`() throws {
    var count = 0
    let server = try LocalServer(loop) { exchange, _, _ in
      count += 1
      count == 1
        ? exchange.replyError(14, "etcdserver: no leader") : exchange.replyUnary(RangeResponse().encoded())
    }
    weak var freed: Client?
    do {
      let client = try client([server.endpoint])
      freed = client
      _ = try call(client, EtcdRPC.range, RangeRequest())?.get()
    }
    turn { freed == nil }
    #expect(count == 2 && freed == nil)
  }

  @Test func `a write that a learner refuses goes on to the next endpoint`() throws {
    let learner = try LocalServer(loop) { exchange, _, _ in
      exchange.replyError(14, "etcdserver: rpc not supported for learner")
    }
    let voter = try LocalServer(loop) { exchange, _, _ in exchange.replyUnary(PutResponse().encoded()) }
    let both = try client([learner.endpoint, voter.endpoint])
    for _ in 0..<3 {
      guard case .success = call(both, EtcdRPC.put, PutRequest(key: [1])) else {
        return #expect(Bool(false), "the learner's reply was the last")
      }
    }
    let alone = try client([learner.endpoint])
    guard case .failure(let failure) = call(alone, EtcdRPC.put, PutRequest(key: [1])) else {
      return #expect(Bool(false), "a learner took a write")
    }
    #expect(failure.means(.notSupportedForLearner))
  }

  @Test func `clients of one balancer share its connections`() throws {
    let server = try LocalServer(loop) { exchange, _, _ in
      exchange.replyUnary(RangeResponse(count: 1).encoded())
    }
    let balancer = try Balancer(loop, ClientSettings(endpoints: [server.endpoint]))
    for client in [Client(balancer), Client(balancer)] {
      #expect(try call(client, EtcdRPC.range, RangeRequest())?.get().count == 1)
    }
    #expect(server.connectionCount == 1)
  }

  @Test func `a deadline ends a call that nobody answers, and one that has no connection`() throws {
    let server = try LocalServer(loop) { _, _, _ in }
    for endpoint in [server.endpoint, "127.0.0.1:1"] {
      let result = call(try client([endpoint]), EtcdRPC.put, PutRequest(), within: .milliseconds(100))
      guard case .failure(let failure) = result else { return #expect(Bool(false), "no end") }
      #expect(failure.description == "context deadline exceeded" && failure.isPastDeadline)
    }
  }

  @Test func `a request beyond two megabytes is not sent`() throws {
    let client = try client(["127.0.0.1:1"])
    let result = call(client, EtcdRPC.put, PutRequest(value: Bytes(repeating: 0, count: 3 << 20)))
    guard case .failure(let failure) = result else { return #expect(Bool(false)) }
    #expect(failure.description.contains("trying to send message larger than max (3145733 vs. 2097152)"))
  }

  @Test func `a token is fetched, sent, and fetched again when it is refused`() throws {
    var issued = 0
    let server = try LocalServer(loop) { exchange, path, _ in
      if path.hasSuffix("Authenticate") {
        issued += 1
        return exchange.replyUnary(AuthenticateResponse(token: "t\(issued)").encoded())
      }
      guard exchange.headers["token"] == "t2" else {
        return exchange.replyError(16, "etcdserver: invalid auth token")
      }
      exchange.replyUnary(PutResponse().encoded())
    }
    var settings = ClientSettings(endpoints: [server.endpoint])
    settings.user = "u"
    settings.password = "p"
    let client = try Client(loop, settings)
    var isSignedIn = false
    client.signIn(deadline: nil) { isSignedIn = $0 == nil }
    turn { isSignedIn }
    guard case .success = call(client, EtcdRPC.put, PutRequest()) else { return #expect(Bool(false)) }
    #expect(issued == 2)
  }

  @Test func `a call that users' changes overtook is made again, also by who has nothing to sign in with`()
    throws
  {
    var count = 0
    let server = try LocalServer(loop) { exchange, _, _ in
      count += 1
      if count == 3 { return exchange.replyUnary(PutResponse().encoded()) }
      exchange.replyError(3, "etcdserver: revision of auth store is old")
    }
    guard case .success = call(try client([server.endpoint]), EtcdRPC.put, PutRequest()) else {
      return #expect(Bool(false))
    }
    #expect(count == 3)
  }

  @Test func `a token is replaced when the server holds calls with it`() throws {
    let server = try LocalServer(loop) { exchange, _, _ in
      if exchange.headers["token"] == nil {
        exchange.replyUnary(AuthenticateResponse(token: "new.5").encoded())
      }
    }
    var settings = ClientSettings(endpoints: [server.endpoint])
    (settings.user, settings.password) = ("u", "p")
    let client = try Client(loop, settings)
    client.signIn(deadline: nil) { _ in client.token = "old.900" }
    turn { client.token == "old.900" }
    client.call(EtcdRPC.put, PutRequest(), deadline: loop.now + .milliseconds(50)) { _ in }
    turn { client.token == "new.5" }
    #expect(client.token == "new.5")
  }

  @Test func `a watch whose token has run out is made again with another`() throws {
    var issued = 0
    let server = try LocalServer(loop) { exchange, path, _ in
      if path.hasSuffix("Authenticate") {
        issued += 1
        return exchange.replyUnary(AuthenticateResponse(token: "t\(issued)").encoded())
      }
      let isKnown = exchange.headers["token"] == "t2"
      exchange.sendMessage(
        WatchResponse(
          header: ResponseHeader(revision: 10), watchID: isKnown ? 0 : -1, created: true, canceled: !isKnown,
          cancelReason: isKnown ? "" : RPCStatus.invalidAuthToken.description
        ).encoded())
      guard isKnown else { return }
      let event = KVEvent(kv: KeyValue(key: [1], modRevision: 11))
      exchange.sendMessage(WatchResponse(header: ResponseHeader(revision: 11), events: [event]).encoded())
    }
    var settings = ClientSettings(endpoints: [server.endpoint])
    settings.user = "u"
    settings.password = "p"
    let client = try Client(loop, settings)
    var isSignedIn = false
    client.signIn(deadline: nil) { isSignedIn = $0 == nil }
    turn { isSignedIn }
    var news: [String] = []
    let stream = WatchStream(client) { _, told in
      if case .reply(let reply) = told { news.append("\(reply.events.count)") } else { news.append("ended") }
    }
    _ = stream.watch(WatchCreateRequest(key: [1]))
    turn { !news.isEmpty }
    #expect(news == ["1"] && issued == 2)
  }

  @Test func `a watch goes on behind the last event when its connection breaks`() throws {
    var starts: [Int64] = []
    let server = try LocalServer(loop) { exchange, _, message in
      guard case .createRequest(let create) = (try? WatchRequest(decoding: message))?.requestUnion else {
        return
      }
      starts.append(create.startRevision)
      exchange.sendMessage(WatchResponse(header: ResponseHeader(revision: 10), created: true).encoded())
      let event = KVEvent(kv: KeyValue(key: [1], modRevision: 10 + Int64(starts.count)))
      exchange.sendMessage(WatchResponse(header: ResponseHeader(revision: 10), events: [event]).encoded())
    }
    var seen: [Int64] = []
    let stream = WatchStream(try client([server.endpoint])) { _, news in
      if case .reply(let reply) = news { seen += reply.events.compactMap { $0.kv?.modRevision } }
    }
    _ = stream.watch(WatchCreateRequest(key: [1]))
    turn { seen.count == 1 }
    server.hangUp()
    turn { seen.count == 2 }
    #expect(seen == [11, 12])
    #expect(starts == [0, 12])
  }

  @Test func `a lease is kept alive whatever time to live the reply names`() throws {
    let server = try LocalServer(loop) { exchange, _, _ in
      exchange.sendMessage(LeaseKeepAliveResponse(id: 1, ttl: .max).encoded())
    }
    var seen: [Int64] = []
    let keeper = LeaseKeeper(
      try client([server.endpoint]), 1, onReply: { seen.append($0.ttl) }, onEnd: { seen.append(0) })
    turn { !seen.isEmpty }
    for _ in 0..<10 { loop.turn(waits: false) }
    #expect(seen == [.max])
    keeper.cancel()
  }
}
