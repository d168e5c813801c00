// Measures one workload, and prints its requests per second, p99 in milliseconds, and CPU time per request in microseconds.
// Tests/Benchmarks/swift_client.py runs it.
//
//   benchmark library|bare|bare-without-timeout get|put TASKS SECONDS PORT
//   benchmark updates CLIENTS ENDPOINT
import EtcdClient
internal import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
internal import SwiftProtobuf

@main struct Benchmark {
  static let key: String = "benchmark"
  static let value: Data = Data(repeating: 118, count: 256)

  static func main() async throws {
    let words = CommandLine.arguments
    if words.count == 4, words[1] == "updates", let count = Int(words[2]), count > 0 {
      return try await measureContendedUpdates(clientCount: count, endpoint: words[3])
    }
    guard words.count == 6, let tasks = Int(words[3]), let seconds = Double(words[4]), let port = Int(words[5])
    else { exit(2) }
    let isPut = words[2] == "put"
    if words[1] == "library" {
      return try await withEtcdClient(endpoints: ["127.0.0.1:\(port)"]) { etcd in
        try await measure(tasks, seconds) {
          if isPut { try await etcd.put(key, value) } else { _ = try await etcd.get(key) }
        }
      }
    }
    let timeout: Duration? = words[1] == "bare" ? .seconds(10) : nil
    // The same setting as in the library, so that only the wrapper differs.
    let transport = try HTTP2ClientTransport.Posix(
      target: .ipv4(address: "127.0.0.1", port: port), transportSecurity: .plaintext,
      config: .defaults { $0.connection.flushCoalescing = nil })
    try await withGRPCClient(transport: transport) { client in
      try await measure(tasks, seconds) {
        if isPut {
          let request = Etcdserverpb_PutRequest.with { ($0.key, $0.value) = (Data(key.utf8), value) }
          let _: Etcdserverpb_PutResponse = try await call(client, "Put", request, timeout)
        } else {
          let _: Etcdserverpb_RangeResponse = try await call(
            client, "Range", Etcdserverpb_RangeRequest.with { $0.key = Data(key.utf8) }, timeout)
        }
      }
    }
  }

  static let service: ServiceDescriptor = ServiceDescriptor(fullyQualifiedService: "etcdserverpb.KV")

  /// What a generated stub does.
  static func call<Request: Message, Response: Message>(
    _ client: GRPCClient<HTTP2ClientTransport.Posix>, _ method: String, _ request: Request, _ timeout: Duration?
  ) async throws -> Response {
    var options = CallOptions.defaults
    options.timeout = timeout
    return try await client.unary(
      request: ClientRequest(message: request),
      descriptor: MethodDescriptor(service: service, method: method, type: .unary),
      serializer: ProtobufSerializer<Request>(), deserializer: ProtobufDeserializer<Response>(),
      options: options
    ) { try $0.message }
  }

  static func measure(_ tasks: Int, _ seconds: Double, _ request: @escaping @Sendable () async throws -> Void)
    async throws
  {
    for _ in 0..<100 { try await request() }
    let (start, cpuAtStart) = (ContinuousClock.now, clock())
    let latencies = try await withThrowingTaskGroup(of: [Duration].self) { group in
      for _ in 0..<tasks {
        group.addTask {
          var latencies: [Duration] = []
          while case let began = ContinuousClock.now, began - start < .seconds(seconds) {
            try await request()
            latencies.append(.now - began)
          }
          return latencies
        }
      }
      return try await group.reduce([], +)
    }
    let (elapsed, cpu, count) = (
      (.now - start) / .seconds(1), Double(clock() - cpuAtStart), Double(latencies.count)
    )
    print(count / elapsed, latencies.sorted()[latencies.count * 99 / 100] / .milliseconds(1), cpu / count)
  }
}
