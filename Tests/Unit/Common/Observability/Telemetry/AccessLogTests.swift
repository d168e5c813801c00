import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdSettings
import EtcdTransport
import EtcdWire
import Glibc
import Testing

@testable import EtcdTelemetry

@Suite struct AccessLogTests {
  // MARK: Lines

  private static let entry: AccessLogEntry = {
    var entry = AccessLogEntry()
    entry.time = 1_795_425_940_117_796_000
    (entry.address, entry.port, entry.user) = ("10.0.0.7", 40_022, "alice")
    (entry.method, entry.path, entry.version) = ("POST", "/etcdserverpb.KV/Put", "HTTP/2.0")
    (entry.status, entry.grpcStatus) = (200, 0)
    (entry.receivedBytes, entry.sentBytes) = (23, 41)
    entry.duration = TimeSpan(nanoseconds: 1_002_345_678)
    (entry.keyPrefix, entry.upstream) = ("/registry/pods/", "10.0.0.1:2379")
    entry.forwardedFor = "192.0.2.1"
    return entry
  }()

  private func line(_ entry: AccessLogEntry, _ format: AccessLogEntry.Format) -> String {
    var line = Bytes()
    entry.append(to: &line, format)
    return String(utf8: line)
  }

  @Test func `the text begins with the Common Log Format`() {
    #expect(
      line(Self.entry, .text)
        == "10.0.0.7 - alice [23/Nov/2026:09:25:40 +0000] \"POST /etcdserverpb.KV/Put HTTP/2.0\" 200 41"
        + " grpc_status=0 body_bytes_received=23 request_time=1.002345 key_prefix=\"/registry/pods/\""
        + " upstream_addr=10.0.0.1:2379 http_x_forwarded_for=\"192.0.2.1\"\n")
  }

  @Test func `JSON has the same fields`() {
    #expect(
      line(Self.entry, .json)
        == #"{"time":"2026-11-23T09:25:40.117796Z","remote_addr":"10.0.0.7","remote_port":40022,"remote_user":"alice","#
        + #""request_method":"POST","uri":"/etcdserverpb.KV/Put","server_protocol":"HTTP/2.0","status":200,"grpc_status":0,"#
        + #""body_bytes_received":23,"body_bytes_sent":41,"request_time":1.002345,"key_prefix":"/registry/pods/","#
        + #""upstream_addr":"10.0.0.1:2379","http_x_forwarded_for":"192.0.2.1"}"# + "\n")
  }

  @Test(arguments: [AccessLogEntry.Format.text, .json])
  func `a client cannot forge a line`(
    format: AccessLogEntry.Format
  ) {
    var entry = Self.entry
    entry.user = "x\" y\n"
    entry.path = "/a\"\nb"
    entry.keyPrefix = "k\"\n"
    #expect(line(entry, format).filter { $0 == "\n" }.count == 1)
    if format == .text { #expect(line(entry, .text).contains(#" x\x22\x20y\x0a ["#)) }
  }

  // MARK: Keys and users

  private func subject(_ path: String, _ message: some WireMessage, cutAt: Int = .max) -> RequestSubject? {
    let body = Bytes([0, 0, 0, 0, 0]) + message.encoded()
    return RequestSubject(path: path, isGRPC: true, bodyStart: Bytes(body.prefix(cutAt)))
  }

  @Test func `the key of each kind of request is found`() {
    var compare = Compare()
    compare.key = "c".bytes
    let put = PutRequest(key: "p".bytes, value: "secret".bytes)
    var txn = TxnRequest()
    txn.success = [RequestOp(request: .requestPut(put))]
    #expect(subject("/etcdserverpb.KV/Put", put) == .key("p".bytes))
    #expect(subject("/etcdserverpb.KV/Range", RangeRequest(key: "r".bytes)) == .key("r".bytes))
    #expect(subject("/etcdserverpb.KV/Txn", txn) == .key("p".bytes))
    txn.compare = [compare]
    #expect(subject("/etcdserverpb.KV/Txn", txn) == .key("c".bytes))
    var create = WatchCreateRequest()
    create.key = "w".bytes
    var watch = WatchRequest()
    watch.requestUnion = .createRequest(create)
    #expect(subject("/etcdserverpb.Watch/Watch", watch) == .key("w".bytes))
    #expect(subject("/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest()) == nil)
  }

  @Test func `a sign-in shows the name and not the password`() {
    let request = AuthenticateRequest(name: "alice", password: "secret")
    #expect(subject("/etcdserverpb.Auth/Authenticate", request) == .user("alice"))
    let json = #"{"name":"alice","password":"secret"}"#.bytes
    #expect(RequestSubject(path: "/v3/auth/authenticate", isGRPC: false, bodyStart: json) == .user("alice"))
  }

  /// A transaction without keys, or one that is cut off, must not show something else in their place.
  @Test func `a value is never taken for a key`() {
    var txn = TxnRequest()
    txn.compare = [Compare()]
    txn.success = [RequestOp(request: .requestPut(PutRequest(key: "p".bytes, value: "secret".bytes)))]
    let whole = txn.encoded().count + 5
    for length in 0...whole {
      let found = subject("/etcdserverpb.KV/Txn", txn, cutAt: length)
      #expect(found == nil || found == .key([]) || found == .key("p".bytes), "\(length)")
    }
  }

  @Test(arguments: [
    (#"{"key":"L2EvYi9j","value":"eA=="}"#, "/a/b/c"), (#"{"key" : "L2EvYi"#, "/a/b"),
    (#"{"key":"L2EvY"#, "/a/"), (#"{"key":"Pz8_Pw"}"#, "????"),
    (#"{"value":"eA=="}"#, nil),
    (#"{"create_request":{"key":"Zm9v"}}"#, "foo"),
  ])
  func `keys of the JSON gateway are decoded`(body: String, key: String?) {
    let found = RequestSubject(path: "/v3/kv/put", isGRPC: false, bodyStart: body.bytes)
    #expect(found == key.map { .key($0.bytes) })
    #expect(RequestSubject(path: "/v2/keys/a", isGRPC: false, bodyStart: body.bytes) == nil)
  }

  // MARK: Files and pipes

  private func settings(_ output: String) -> ClientPortSettings {
    var settings = ClientPortSettings()
    settings.accessLog = output
    return settings
  }

  /// Answers each request with "ok".
  private final class Handler: ExchangeHandler {
    func requestBegan(_ exchange: Exchange) {}
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) { exchange.consumed(bytes.count) }
    func requestEnded(_ exchange: Exchange) {
      exchange.noteUser("alice")
      exchange.respond(200, [:], body: "ok".bytes)
    }
    func requestCancelled(_ exchange: Exchange) {}
    func exchangeDrained(_ exchange: Exchange) {}
  }

  @Test func `a server's request leaves a line without its query`() throws {
    let directory = try TemporaryDirectory()
    let loop = EventLoop()
    let network = MemoryNetwork(loop)
    let server = HTTPServer(loop, log: .silent)
    let opened = try AccessLog.open(settings(directory.path + "/a.log"), loop, .silent)
    let log = try #require(opened)
    server.onRequestEnd = log.record
    let url = try EndpointURL(parsing: "http://10.0.0.1:2379")
    let handler = Handler()
    try server.listen(url, context: ServerContext(handler: handler), tls: nil)
    server.start()
    loop.onTurnEnd = { server.flush() }
    let dialer = PeerCall.Dialer(loop: loop, resolver: Resolver(loop), tls: nil, dialTimeout: .seconds(1))
    var isDone = false
    let request = Request("PUT", "/v2/keys/a?value=secret", authority: url.authority, body: .bytes("xyz".bytes))
    let fetch = PeerFetch(dialer, url, request) { _ in isDone = true }
    loop.turns(until: { isDone })
    log.close()
    let line = try directory.read("a.log")
    #expect(line.contains(" - alice ["))
    #expect(line.contains("\"PUT /v2/keys/a HTTP/1.1\" 200 2 body_bytes_received=3 "))
    #expect(!line.contains("secret"))
    withExtendedLifetime((fetch, network)) { server.close() }
  }

  @Test func `a pipe that nobody reads blocks nobody, and lost lines are counted`() throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/pipe"
    try #require(mkfifo(path, 0o600) == 0)
    let reader = open(path, O_RDONLY | O_NONBLOCK)
    defer { close(reader) }
    let loop = EventLoop()
    let writer = try LineWriter(path, loop)
    let line = Bytes(repeating: 0x78, count: 1_023) + [0x0A]
    let count = 3 * Limits.AccessLog.waitingBytes / line.count
    for _ in 0..<count {
      writer.write(line)
      loop.turn(waits: false)
    }
    let losses = try #require(writer.takeLosses())
    #expect(losses.reason == "it is written too slowly")
    // What was not lost is still written, whole.
    var received = 0
    var buffer = Bytes(repeating: 0, count: 1 << 16)
    while received < (count - losses.count) * line.count {
      let more = read(reader, &buffer, buffer.count)
      if more > 0 { received += more } else { usleep(1_000) }
    }
    #expect(received == (count - losses.count) * line.count)
    #expect(writer.takeLosses() == nil)
  }
}
