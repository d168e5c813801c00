import GRPCCore
import NIOCore
import Testing

@testable import EtcdClient

/// The decisions that need no cluster.
@Suite struct RetryTests {
  let endpoint: Endpoint

  init() throws { endpoint = try Endpoint("a:1", requiresTLS: false) }

  func retries(_ code: Status.Code, _ message: String, isWrite: Bool = true, isPrompt: Bool = true) -> Bool {
    var plan = RetryPlan(isWrite: isWrite, start: .now, timeout: .seconds(600))
    let failure = Failure(CallError(code: code, message: message), isPrompt: isPrompt)
    return
      (try? plan.pause(
        after: failure, at: endpoint, endpointCount: 3, hasCredentials: true, isEstablished: false,
        isClosed: false)) != nil
  }

  @Test(arguments: [
    "etcdserver: request timed out", "etcdserver: request timed out, possibly due to previous leader failure",
    "etcdserver: server stopped",
    "etcdserver: request timed out, this member's disk is full", "etcdserver: leader changed",
    "a message of a later release",
  ])
  func `only a read is retried after an error that may follow a proposal`(message: String) {
    #expect(!retries(.unavailable, message) && retries(.unavailable, message, isWrite: false))
  }

  @Test(arguments: [
    "etcdserver: no leader", "etcdserver: rpc not supported for learner",
    "etcdserver: this member's disk is full", "etcdserver: invalid auth token",
  ])
  func `a write is retried after a refusal`(message: String) { #expect(retries(.unavailable, message)) }

  @Test func `a late report of a missing leader is no refusal`() {
    #expect(!retries(.unavailable, "etcdserver: no leader", isPrompt: false))
  }

  @Test func `a request is never both sent and abandoned`() {
    let (sent, abandoned) = (AttemptProgress(), AttemptProgress())
    #expect(sent.beginSending() && !sent.abandon() && abandoned.abandon() && !abandoned.beginSending())
  }

  @Test func `a stream that has timed out cannot be established, nor the reverse`() {
    let (expired, established) = (AttemptProgress(), AttemptProgress())
    #expect(expired.beginSending() && expired.expire() && !expired.establish())
    #expect(
      established.beginSending() && established.establish() && !established.expire() && established.establish())
  }

  @Test func `cancelled calls lead away from an endpoint that never replies`() async throws {
    let pool = ConnectionPool(
      try ["a", "b"].map { try Endpoint("unix:///nonexistent/" + $0, requiresTLS: false) }, tls: nil)
    defer { pool.close() }
    let first = try #require(pool.choice).endpoint
    try await eventually {
      pool.release(try pool.acquire(first, forLongCall: false), after: .cancellation)
      return pool.choice?.endpoint != first
    }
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
}
