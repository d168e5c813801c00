import EtcdBase
import EtcdServices
import EtcdTelemetry
import EtcdWire

// Row MET-11: gRPC's counters, with zeros for methods that were never called. As go-grpc-prometheus: server_metrics.go.
// Row MET-15: the counters of the gRPC proxy, always zero in a member, as in etcd.

extension MetricFamily {
  static let callFamilies: [MetricFamily] =
    [
      each("grpc_server_started_total", "Total number of RPCs started on the server.") { $0.started },
      each(
        "grpc_server_msg_received_total", "Total number of RPC stream messages received on the server."
      ) { $0.received },
      each("grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server.") {
        $0.sent
      },
      .vector(
        .counter, "grpc_server_handled_total",
        "Total number of RPCs completed on the server, regardless of success or failure."
      ) { snapshot, page in
        for (line, rest) in zip(snapshot.counters.calls.lines, CallLabels.all) {
          for (code, count) in line.handled.enumerated() {
            page.sample("{grpc_code=\"", CallLabels.codes[code], rest.behindCode, count)
          }
        }
      },
      .vector(
        .histogram, "grpc_server_handling_seconds",
        "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server."
      ) { snapshot, page in
        guard snapshot.isExtensive else { return }
        for (line, labels) in zip(snapshot.counters.calls.lines, CallLabels.all) {
          page.samples(line.handling, labels: labels.text)
        }
      },
      // As etcd 3.7: etcdserver/metrics.go.
      .vector(
        .histogram, "etcd_server_request_duration_seconds",
        "Response latency distribution in seconds for each type."
      ) { snapshot, page in
        let calls: CallMetrics = snapshot.counters.calls
        for (line, method) in zip(calls.lines, EtcdWire.Method.all) {
          if let type: String = method.requestType { page.samples(line.durations, type: type) }
        }
        page.samples(calls.readOnlyTxns, type: "ReadonlyTxn")
      },
    ] + proxyFamilies

  private static func each(
    _ name: StaticString, _ help: StaticString, _ value: @escaping @Sendable (CallMetrics.Line) -> UInt64
  ) -> MetricFamily {
    .vector(.counter, name, help) { snapshot, page in
      for (line, labels) in zip(snapshot.counters.calls.lines, CallLabels.all) {
        page.sample("{", "", labels.alone, value(line))
      }
    }
  }

  private static let proxyFamilies: [MetricFamily] = [
    .gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits") { _ in 0 },
    .gauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached") { _ in 0 },
    .gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses") { _ in 0 },
    .counter("etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing") { _ in 0 },
    .gauge("etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing") { _ in 0
    },
  ]
}

/// Labels of a method, made once: a page has nine hundred lines with labels.
private struct CallLabels: Sendable {
  let text: String
  /// The text after an opening brace.
  let alone: Bytes
  /// The text after the value of `grpc_code`.
  let behindCode: Bytes

  init(_ method: EtcdWire.Method) {
    let type =
      switch method.kind {
      case .unary: "unary"
      case .serverStream: "server_stream"
      case .clientStream: "client_stream"
      case .bidi: "bidi_stream"
      }
    text = "grpc_method=\"\(method.name)\",grpc_service=\"\(method.service)\",grpc_type=\"\(type)\""
    alone = "\(text)} ".bytes
    behindCode = "\",\(text)} ".bytes
  }

  static let all = EtcdWire.Method.all.map(CallLabels.init)

  /// By number. As `StatusCode.name`, which is no `StaticString`.
  static let codes: [StaticString] = [
    "OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists",
    "PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented",
    "Internal", "Unavailable", "DataLoss", "Unauthenticated",
  ]
}

extension EtcdWire.Method {
  /// Go's name for its request in the log; nil where Go measures none. As etcd 3.7: etcdserver/v3_server.go, getRequestType.
  fileprivate var requestType: String? {
    if service == "etcdserverpb.Auth" { return name.hasPrefix("Auth") ? name : "Auth" + name }
    if name == "Compact" { return "Compaction" }
    return ["Range", "Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseRevoke", "Alarm"].contains(name)
      ? name : nil
  }
}

extension MetricsText {
  fileprivate mutating func samples(_ durations: CallMetrics.Durations, type: String) {
    for (isSuccess, times) in [(false, durations.failed), (true, durations.succeeded)] where times.count > 0 {
      samples(times, labels: "success=\"\(isSuccess)\",type=\"\(type)\"")
    }
  }
}
