import EtcdBase
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdServices

@Suite struct KeySpaceTests {
  private let server = KeySpaceServer()

  private func watch(_ key: String, _ client: MemoryGRPCClient) -> MemoryGRPCClient.Reply {
    let request = WatchRequest(requestUnion: .createRequest(WatchCreateRequest(key: key.bytes)))
    return client.call("/etcdserverpb.Watch/Watch", request.encoded(), staysOpen: true)
  }

  @Test func `a store and a hub suffice to serve reads and watches`() throws {
    let client = MemoryGRPCClient(server.dispatcher)
    let watch = watch("a", client)
    try server.put("a", "1")
    client.run()
    let events = try watch.messages.map { try WatchResponse(decoding: $0) }.flatMap(\.events)
    #expect(events.map { $0.kv?.value } == ["1".bytes])
    let range = client.call("/etcdserverpb.KV/Range", RangeRequest(key: "a".bytes).encoded())
    let reply = try RangeResponse(decoding: try #require(range.messages.first))
    #expect(reply.kvs.map(\.value) == ["1".bytes] && reply.header?.revision == 2)
    #expect(server.other.requests.isEmpty)
  }

  @Test func `a reply to a progress request is as new as the request`() throws {
    var pending: [(RPCStatus?) -> Void] = []
    let server = KeySpaceServer(readIndex: { pending.append($0) })
    let client = MemoryGRPCClient(server.dispatcher)
    let watch = watch("a", client)
    client.send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())).encoded(), on: watch)
    server.watch.deliver()
    client.run()
    #expect(watch.messages.count == 1 && pending.count == 1)
    // Another member had committed this before the request. Now this one has it too.
    try server.put("b", "1")
    pending.removeFirst()(nil)
    server.watch.deliver()
    client.run()
    let progress = try WatchResponse(decoding: try #require(watch.messages.last))
    #expect(watch.messages.count == 2 && progress.watchID == -1 && progress.header?.revision == 2)
  }

  @Test func `health checks and their watchers learn that the server stops serving`() throws {
    let client = MemoryGRPCClient(server.dispatcher)
    func statuses(_ messages: [Bytes]) throws -> [HealthCheckResponse.ServingStatus] {
      try messages.map { try HealthCheckResponse(decoding: $0).status }
    }
    let watch = client.call("/grpc.health.v1.Health/Watch", HealthCheckRequest().encoded())
    let unknown = client.call("/grpc.health.v1.Health/Watch", HealthCheckRequest(service: "x").encoded())
    #expect(server.health.set(isServing: false))
    #expect(!server.health.set(isServing: false))
    client.run()
    let check = client.call("/grpc.health.v1.Health/Check", HealthCheckRequest().encoded())
    #expect(try statuses(check.messages) == [.notServing])
    #expect(server.health.set(isServing: true))
    client.run()
    #expect(try statuses(watch.messages) == [.serving, .notServing, .serving])
    #expect(try statuses(unknown.messages) == [.serviceUnknown])
  }

  // MARK: Calls that another service takes over

  @Test func `a service hands a call over, and the other one replies over gRPC`() {
    let client = MemoryGRPCClient(server.dispatcher)
    let request = RangeRequest(key: "far/".bytes).encoded()
    let reply = client.call("/etcdserverpb.KV/Range", request)
    #expect(server.other.requests == [request] && reply.status == nil)
    let response = RangeResponse(header: ResponseHeader(revision: 5), count: 3).encoded()
    response.withSpan { server.other.call?.reply(encoded: $0) }
    client.run()
    #expect(reply.messages == [response] && reply.status?.code == 0)
  }

  @Test func `a unary call that takes longer than the limit is logged with its method`() throws {
    let client = MemoryGRPCClient(server.dispatcher)
    _ = client.call("/etcdserverpb.KV/Range", RangeRequest(key: "far/".bytes).encoded())
    let call = try #require(server.other.call)
    let lines = KeptLines(.capnslog)
    let log = Log(lines, package: "")
    let slowCalls = try #require(SlowCallLog(.milliseconds(300), log, at: call.began))
    slowCalls.record(call, at: call.began + .milliseconds(300))
    #expect(lines.take() == [])
    slowCalls.record(call, at: call.began + .milliseconds(301))
    #expect(lines.take() == ["etcdserver/api/v3rpc: /etcdserverpb.KV/Range took 301ms"])
    for _ in 0..<100 { slowCalls.record(call, at: call.began + .milliseconds(301)) }
    #expect(lines.take().count == Limits.Server.slowCallLineBurst - 1)
    #expect(SlowCallLog(.zero, log, at: Instant(nanoseconds: 0)) == nil)
    // Without a leader every call is slow, and another line says why.
    var hasLeader = false
    let outage = try #require(SlowCallLog(.milliseconds(1), log, at: call.began) { !hasLeader })
    for _ in 0..<3 { outage.record(call, at: call.began + .seconds(1)) }
    #expect(lines.take() == [])
    hasLeader = true
    outage.record(call, at: call.began + .seconds(1))
    #expect(
      lines.take() == [
        "etcdserver/api/v3rpc: /etcdserverpb.KV/Range took 1s; 3 others since the last such line"
      ])
  }

  @Test func `encoded replies and messages of a stream reach clients of the gateway in JSON`() {
    // In JSON, bytes are base64: "far/".
    let client = MemoryClient(server.dispatcher)
    _ = client.request("POST", "/v3/kv/range", body: #"{"key":"ZmFyLw=="}"#.bytes)
    RangeResponse(count: 3).encoded().withSpan { server.other.call?.reply(encoded: $0) }
    #expect(MemoryClient.Reply(client.output()).body == #"{"count":"3"}"#)

    let stream = MemoryClient(server.dispatcher)
    _ = stream.request("POST", "/v3/lease/keepalive", body: #"{"ID":"7"}"#.bytes)
    LeaseKeepAliveResponse(id: 7, ttl: 60).encoded().withSpan { server.other.call?.send(encoded: $0) }
    #expect(String(utf8: stream.output()).contains(#"{"result":{"ID":"7","TTL":"60"}}"#))
  }

  @Test func `the service that took a call over hears when its client goes`() {
    let client = MemoryClient(server.dispatcher)
    _ = client.request("POST", "/v3/kv/range", body: #"{"key":"ZmFyLw=="}"#.bytes)
    client.connection.connectionLost()
    #expect(server.other.cancelledCalls == 1)
  }
}
