import GRPCCore
import NIOCore
import Testing

@testable import EtcdClient

/// The decisions that need no cluster.
@Suite struct RetryTests {
  let endpoint: Endpoint

  init() throws { endpoint = try Endpoint("a:1", requiresTLS: false) }

  func retries(_ code: Status.Code, _ message: String, isWrite: Bool = true, isPrompt: Bool = true) -> Bool {
    retries(Failure(CallError(code: code, message: message), isPrompt: isPrompt), isWrite: isWrite)
  }

  func retries(_ failure: Failure, isWrite: Bool = true) -> Bool {
    var plan = RetryPlan(isWrite: isWrite, timeout: .seconds(600))
    return (try? plan.record(failure, at: Location(endpoint: endpoint), hasCredentials: true)) != nil
  }

  func attempt(_ permit: AttemptProgress.Permit = .init(), isWrite: Bool = false) -> AttemptProgress {
    AttemptProgress(permit, isWrite: isWrite, sendingUntil: .after(.seconds(600)))
  }

  @Test(arguments: [
    "etcdserver: request timed out", "etcdserver: request timed out, possibly due to previous leader failure",
    "etcdserver: server stopped",
    "etcdserver: request timed out, this member's disk is full", "etcdserver: leader changed",
    "a message of a later release", "transport is closing",
    "etcdproxy: unable to get response from 1 endpoint(s)",
    "Stream unexpectedly closed: received RST_STREAM frame (0x8: cancel).",
  ])
  func `only a read is retried after an error that may follow a proposal`(message: String) {
    #expect(!retries(.unavailable, message) && retries(.unavailable, message, isWrite: false))
  }

  @Test(arguments: [
    "etcdserver: no leader", "etcdserver: rpc not supported for learner",
    "etcdserver: this member's disk is full", "etcdserver: invalid auth token",
    "etcdserver: too many requests: over the limit", "etcdproxy: zero endpoints currently available",
    "Stream unexpectedly closed: received RST_STREAM frame (0x7: refused stream).",
  ])
  func `a write is retried after a refusal`(message: String) { #expect(retries(.unavailable, message)) }

  @Test func `a write above a tenant's quota has a certain outcome`() {
    let error = CallError(
      code: .resourceExhausted, message: "etcdproxy: tenant quota exceeded: blue uses 2 of 2 keys")
    let failure = Failure(error, isPrompt: true)
    #expect(failure.code == .noSpace && failure.kind == .final)
  }

  @Test func `a late report of a missing leader is no refusal`() {
    #expect(!retries(.unavailable, "etcdserver: no leader", isPrompt: false))
  }

  @Test func `a write is retried if the server says that it was not sent`() {
    #expect(
      retries(
        Failure(CallError(code: .unavailable, message: "transport is closing", isUnsent: true), isPrompt: false)
      ))
  }

  @Test func `each replacement of a silent connection gives the next one more time`() {
    var pace = ReconnectionPace()
    func replaces() -> Bool {
      pace.allowsReplacement(after: .silence, age: .seconds(1), hasOtherAddresses: false)
    }
    #expect((0..<3).map { _ in replaces() } == [true, true, false])
    pace.noteSuccess()
    #expect(replaces())
  }

  @Test func `a request is never both sent and abandoned`() {
    let (sent, abandoned) = (attempt(), attempt())
    #expect(sent.beginSending())
    for progress in [sent, abandoned] { progress.stop() }
    #expect(sent.isSent && !abandoned.beginSending() && !abandoned.isSent)
  }

  @Test func `a stream that has timed out cannot be established, nor the reverse`() {
    let (expired, established) = (attempt(), attempt())
    #expect(expired.beginSending() && established.beginSending() && established.establish())
    for progress in [expired, established] { progress.stop() }
    #expect(!expired.establish() && established.establish())
  }

  @Test func `of overlapping attempts, only one sends a write or establishes a stream`() {
    let (forWrite, forStream) = (AttemptProgress.Permit(), AttemptProgress.Permit())
    #expect((0..<2).map { _ in attempt(forWrite, isWrite: true).beginSending() } == [true, false])
    let streams = [attempt(forStream), attempt(forStream)]
    #expect(
      streams.map { $0.beginSending() } == [true, true] && streams.map { $0.establish() } == [true, false])
  }

  @Test(arguments: [
    ("host", "http://host:2379"), ("HTTPS://host:1/", "https://host:1"), ("[::1]:5", "http://[::1]:5"),
    ("unix:///run/etcd", "unix:///run/etcd"),
  ])
  func `an endpoint is parsed`(text: String, url: String) throws {
    #expect(try Endpoint(text, requiresTLS: false).description == url)
  }

  @Test(arguments: [
    "", "a:1,b:2", "host:0", "host:70000", "ftp://host", "http://host/v3", "::1", "http://user@host", "unix://",
    " host",
  ])
  func `a malformed endpoint is refused`(text: String) async {
    await expectError(.invalidArgument) { try Etcd(endpoints: [text]) }
  }

  @Test func `a client with TLS refuses an endpoint without`() async {
    await expectError(.invalidArgument, containing: "does not use TLS") {
      try Etcd(endpoints: ["http://host"], tls: .init())
    }
  }

  @Test func `credentials do not print their password`() {
    var text = ""
    dump(Etcd.Credentials(user: "alice", password: "wonder"), to: &text)
    #expect(text.contains("alice") && !text.contains("wonder"))
  }

  @Test func `a TLS configuration does not print its key`() {
    var text = "\(Etcd.TLS.pem(key: "wonder"))"
    dump(Etcd.TLS.pem(key: "wonder"), to: &text)
    #expect(!text.contains("wonder"))
  }

  @Test func `a DNS reply is parsed, and no damaged one traps or loops`() throws {
    let query = try #require(SRVQuery(name: "a.test", id: 7))
    var reply = Array(query.message.readableBytesView)
    (reply[2], reply[7]) = (0x81, 1)
    reply += [0xC0, 12, 0, 33, 0, 1, 0, 0, 0, 9, 0, 10, 0, 0, 0, 0, 0x09, 0x4B, 1, 0x4D, 0xC0, 14]
    #expect(query.parse(ByteBuffer(bytes: reply)) == .records([SRVRecord(target: "m.test", port: 2379)]))
    for place in reply.indices {
      #expect(query.parse(ByteBuffer(bytes: reply[..<place])) == nil)
      for byte in UInt8.min...UInt8.max {
        var damaged = reply
        damaged[place] = byte
        _ = query.parse(ByteBuffer(bytes: damaged))
      }
    }
  }

  @Test func `a connection is replaced before its stream IDs run out, and closes after its last call`() throws {
    let local = try Endpoint("127.0.0.1:1", requiresTLS: false)
    let pool = ConnectionPool([local], tls: nil, addresses: AddressBook(), callsPerConnection: 2)
    defer { pool.close() }
    let used = try (0..<3).map { _ in try pool.acquire(Route(lane: .calls)) }
    #expect(used[0] === used[1] && used[1] !== used[2])
    pool.release(used[0])
    #expect(pool.streamCount(in: .calls) == 3)
    pool.release(used[1])
    #expect(pool.streamCount(in: .calls) == 1)
  }
}
