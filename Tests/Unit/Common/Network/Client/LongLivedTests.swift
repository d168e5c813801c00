import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire
import Glibc
import Testing

@testable import EtcdInternalClient
@testable import EtcdMemoryNetwork

@Suite struct LongLivedTests {
  private let loop = EventLoop()

  private func client(_ servers: [LocalServer], _ change: (inout ClientSettings) throws -> Void = { _ in })
    throws -> Client
  {
    var settings = ClientSettings(endpoints: servers.map(\.endpoint))
    settings.isLongLived = true
    try change(&settings)
    return try Client(loop, settings)
  }

  private func turn(until done: () -> Bool) {
    let limit: Instant = loop.clock + .seconds(20)
    while !done(), loop.clock < limit { loop.turn(waits: true) }
  }

  private func revision(at client: Client) -> Int64? {
    var result: Result<RangeResponse, RPCFailure>?
    client.call(EtcdRPC.range, RangeRequest(), deadline: loop.clock + .seconds(15)) { result = $0 }
    turn { result != nil }
    return try? result?.get().header?.revision
  }

  private func server(revision: Int64) throws -> LocalServer {
    try LocalServer(loop) { exchange, _, _ in
      exchange.replyUnary(RangeResponse(header: ResponseHeader(revision: revision)).encoded())
    }
  }

  /// Two servers, of which the one that gets the first request never replies to any.
  private func pair(_ requested: @escaping (Int) -> Void) throws -> [LocalServer] {
    var slow: Int?
    return try (0..<2).map { number in
      try LocalServer(loop) { exchange, _, _ in
        requested(number)
        slow = slow ?? number
        if slow != number { exchange.replyUnary(RangeResponse(header: ResponseHeader(revision: 7)).encoded()) }
      }
    }
  }

  @Test func `a late read goes to another endpoint, and later calls stay there`() throws {
    var requests: [Int] = []
    let servers: [LocalServer] = try pair { requests.append($0) }
    let client: Client = try client(servers)
    #expect(revision(at: client) == 7)
    #expect(requests.count == 2)
    #expect(client.longLivedBalancer?.currentEndpoint == servers[requests[1]].endpoint)
  }

  @Test func `a late write is not sent again`() throws {
    var count: Int = 0
    let servers: [LocalServer] = try pair { _ in count += 1 }
    let client: Client = try client(servers)
    var isOver: Bool = false
    client.call(EtcdRPC.put, PutRequest(), deadline: loop.clock + .seconds(1)) { _ in isOver = true }
    turn { isOver }
    withExtendedLifetime(servers) { #expect(count <= 1) }
  }

  @Test func `an endpoint is used until one that replaces it is connected`() throws {
    let old: LocalServer = try server(revision: 1)
    let new: LocalServer = try server(revision: 2)
    let client: Client = try client([])
    let balancer: Balancer = try #require(client.longLivedBalancer)
    balancer.use([old.endpoint])
    #expect(revision(at: client) == 1)
    for list in [[], ["127.0.0.1:1"]] {
      balancer.use(list)
      #expect(revision(at: client) == 1)
    }
    balancer.use([new.endpoint])
    turn { balancer.endpointCount == 1 }
    withExtendedLifetime((old, new)) { #expect(revision(at: client) == 2) }
  }

  @Test func `a login tries the file's password, and then the last accepted one`() throws {
    let path: String = "/tmp/etcd-password-\(getpid())"
    defer { unlink(path) }
    func save(_ content: String) throws {
      let file = try #require(fopen(path, "w"))
      fputs(content, file)
      fclose(file)
    }
    var valid: String = "one"
    let server = try LocalServer(loop) { exchange, _, message in
      guard (try? AuthenticateRequest(decoding: message))?.password == valid else {
        return exchange.replyError(3, RPCStatus.authFailed.message)
      }
      exchange.replyUnary(AuthenticateResponse(token: "t").encoded())
    }
    try save("one\n")
    let client: Client = try client([server]) {
      $0.user = "u"
      try $0.usePassword(in: PasswordFile(path: path))
    }
    let steps: [(content: String, valid: String, succeeds: Bool)] = [
      ("one\n", "one", true), ("\u{FEFF}two\r\n", "one", true), ("\u{FEFF}two\r\n", "two", true),
      ("", "two", true), ("two", "one", false),
    ]
    for step in steps {
      try save(step.content)
      valid = step.valid
      var succeeded: Bool?
      client.signIn(deadline: nil) { succeeded = $0 == nil }
      turn { succeeded != nil }
      withExtendedLifetime(server) { #expect(succeeded == step.succeeds, "\(step)") }
    }
  }
}
