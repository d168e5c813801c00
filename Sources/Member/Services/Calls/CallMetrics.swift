import EtcdBase
import EtcdTelemetry
import EtcdWire

/// Counts the calls of all dispatchers of a server: the `grpc_server_*` family and the traffic with clients.
package final class CallMetrics {
  package struct Line {
    package var started: UInt64 = 0
    package var received: UInt64 = 0
    package var sent: UInt64 = 0
    /// By status code, 0 through 16.
    package var handled = [UInt64](repeating: 0, count: 17)
    package var handling = Histogram(.standard)
    /// Only of unary calls.
    package var durations: Durations = Durations()
  }

  package struct Durations {
    package private(set) var succeeded: Histogram = Histogram(.latency)
    package private(set) var failed: Histogram = Histogram(.latency)

    mutating func observe(_ span: TimeSpan, isSuccess: Bool) {
      if isSuccess { succeeded.observe(span) } else { failed.observe(span) }
    }
  }

  package struct Origin: Hashable {
    /// "unary" or "stream".
    package var kind: String
    package var version: String
  }

  /// By the method's place in the table of methods: zero-filled from the start.
  package internal(set) var lines = [Line](repeating: Line(), count: EtcdWire.Method.all.count)
  /// How long unary calls took, of all methods.
  package internal(set) var times = TimeCounts()
  /// Transactions that only read. The `durations` of Txn leave them out.
  package internal(set) var readOnlyTxns: Durations = Durations()
  package internal(set) var receivedBytes: UInt64 = 0
  package internal(set) var sentBytes: UInt64 = 0
  /// Streams that ended because a client's message could not be read, by service.
  package private(set) var streamFailures: [String: UInt64] = [:]
  private var origins: [Origin: Count] = [:]
  /// Requests by the client's own API version: "unknown" when it sent none.
  package var requestsByVersion: [Origin: UInt64] { origins.mapValues(\.value) }

  /// A counter that its user finds only once.
  final class Count {
    var value: UInt64 = 0
  }

  package init() {}

  /// Counts a stream that ended because a client's message could not be read.
  /// As etcd 3.4: api/v3rpc/watch.go and lease.go.
  func countStreamFailure(_ method: EtcdWire.Method) {
    streamFailures[
      method.name == "LeaseKeepAlive" ? "lease-keepalive" : method.name.lowercased(), default: 0] += 1
  }

  /// The counter for requests of clients with this version.
  func count(_ kind: String, version: String) -> Count {
    var origin = Origin(kind: kind, version: version)
    if origins[origin] == nil, origins.count >= Limits.Page.clientVersions { origin.version = "other" }
    if let count = origins[origin] { return count }
    let count = Count()
    origins[origin] = count
    return count
  }
}

extension Buckets {
  /// As Prometheus: DefBuckets, which grpc_prometheus uses.
  static let standard = Buckets([0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10])
}
