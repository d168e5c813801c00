import EtcdBase
import EtcdCertificateExpiry
import EtcdDiagnosis
import EtcdServices
import EtcdTelemetry

// Rows MET-05, MET-08, MET-09 and MET-13: clients, other members, the v2 API. As etcd 3.4: the metrics.go files of
// etcdserver/api/v3rpc, rafthttp and v2http.

extension MetricFamily {
  static let networkFamilies: [MetricFamily] = clientFamilies + peerFamilies + snapshotFamilies + pageFamilies

  private static let clientFamilies: [MetricFamily] = [
    .counter(
      "etcd_network_client_grpc_received_bytes_total", "The total number of bytes received from grpc clients.",
      \.counters.calls.receivedBytes),
    .counter(
      "etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.",
      \.counters.calls.sentBytes),
    .gauge(
      "etcd_network_client_held_bytes",
      "Memory held by requests and responses on client connections, in bytes.",
      \.clientPort.heldBytes),
    .counter(
      "etcd_network_client_dropped_connections_total",
      "The total number of connections dropped because they held too much memory.",
      \.clientPort.droppedConnections),
    .counter(
      "etcd_network_client_ended_calls_total",
      "The total number of requests aborted because they held too much memory.", \.clientPort.endedCalls),
    .vector(
      .counter, "etcd_server_client_requests_total", "The total number of client requests per client version."
    ) { snapshot, page in
      let counts = snapshot.counters.calls.requestsByVersion.sorted {
        ($0.key.kind, $0.key.version) < ($1.key.kind, $1.key.version)
      }
      for (origin, count) in counts {
        page.sample(
          "client_api_version=\(MetricsText.quoted(origin.version)),type=\"\(origin.kind)\"", count)
      }
    },
    .vector(
      .counter, "etcd_network_server_stream_failures_total",
      "The total number of stream failures from the local server."
    ) { snapshot, page in
      for (api, count) in snapshot.counters.calls.streamFailures.sorted(by: { $0.key < $1.key }) {
        page.sample("API=\"\(api)\",Type=\"receive\"", count)
      }
    },
    .gauge("etcd_network_client_connections", "Number of open client connections.", \.clientPort.connections),
    .gauge(
      "etcd_network_client_buffered_bytes", "Bytes of responses waiting to be sent to clients.",
      \.clientPort.bufferedBytes
    ),
    .vector(
      .gauge, "etcd_server_certificate_expiry_timestamp_seconds",
      "Expiry time, as Unix time, of this member's certificates, its CA certificates and its peers' certificates."
    ) { snapshot, page in
      page.samples(expiryOf: snapshot.certificates)
      for (id, certificate) in snapshot.peerCertificates {
        page.sample("port=\"peer\",certificate=\"peer\",To=\"\(id.hex)\"", Double(certificate.end))
      }
    },
  ]

  private static func perPeer(
    _ label: String, _ value: @escaping @Sendable (PeerMetrics) -> UInt64
  ) -> @Sendable (MetricsSnapshot, inout MetricsText) -> Void {
    { snapshot, page in
      for (id, metrics) in snapshot.peers { page.sample("\(label)=\"\(id.hex)\"", value(metrics)) }
    }
  }

  private static func timesPerPeer(
    _ label: String, _ times: @escaping @Sendable (PeerMetrics) -> Histogram
  ) -> @Sendable (MetricsSnapshot, inout MetricsText) -> Void {
    { snapshot, page in
      for (id, metrics) in snapshot.peers where times(metrics).count > 0 {
        page.samples(times(metrics), labels: "\(label)=\"\(id.hex)\"")
      }
    }
  }

  private static func betweenPeers(
    _ value: @escaping @Sendable (PeerMetrics) -> UInt64
  ) -> @Sendable (MetricsSnapshot, inout MetricsText) -> Void {
    { snapshot, page in
      for (id, metrics) in snapshot.peers {
        page.sample("Local=\"\(snapshot.id.hex)\",Remote=\"\(id.hex)\"", value(metrics))
      }
    }
  }

  private static let peerFamilies: [MetricFamily] = [
    .vector(
      .counter, "etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.",
      perPeer("To") { $0.sentBytes }),
    .vector(
      .counter, "etcd_network_peer_received_bytes_total", "The total number of bytes received from peers.",
      perPeer("From") { $0.receivedBytes }),
    .vector(
      .counter, "etcd_network_peer_sent_failures_total", "The total number of send failures from peers.",
      perPeer("To") { $0.sendFailures }),
    .vector(
      .counter, "etcd_network_peer_received_failures_total", "The total number of receive failures from peers."
    ) { snapshot, page in
      perPeer("From") { $0.receiveFailures }(snapshot, &page)
      if snapshot.unknownSenderFailures > 0 {
        page.sample("From=\"unknown\"", snapshot.unknownSenderFailures)
      }
    },
    .vector(
      .histogram, "etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
      timesPerPeer("To") { $0.roundTrip }),
    .vector(
      .gauge, "etcd_network_active_peers", "The current number of active peer connections.",
      betweenPeers { $0.isActive ? 1 : 0 }),
    .vector(
      .counter, "etcd_network_disconnected_peers_total", "The total number of disconnected peers.",
      betweenPeers { $0.disconnects }),
    // As etcd 3.5, where a member knows itself too.
    .vector(.gauge, "etcd_network_known_peers", "The current number of known peers.") { snapshot, page in
      for id in [snapshot.id] + snapshot.peers.map(\.key) {
        page.sample("Local=\"\(snapshot.id.hex)\",Remote=\"\(id.hex)\"", 1 as UInt64)
      }
    },
  ]

  private static let snapshotFamilies: [MetricFamily] = [
    .vector(
      .counter, "etcd_network_snapshot_send_success", "Total number of successful snapshot sends",
      perPeer("To") { $0.snapshotsSent.successes }),
    .vector(
      .counter, "etcd_network_snapshot_send_failures", "Total number of snapshot send failures",
      perPeer("To") { $0.snapshotsSent.failures }),
    .vector(
      .gauge, "etcd_network_snapshot_send_inflights_total", "Total number of inflight snapshot sends",
      perPeer("To") { $0.snapshotsSent.underWay }),
    .vector(
      .histogram, "etcd_network_snapshot_send_total_duration_seconds",
      "Total latency distributions of v3 snapshot sends",
      timesPerPeer("To") { $0.snapshotsSent.durations }),
    .vector(
      .counter, "etcd_network_snapshot_receive_success", "Total number of successful snapshot receives",
      perPeer("From") { $0.snapshotsReceived.successes }),
    .vector(
      .counter, "etcd_network_snapshot_receive_failures", "Total number of snapshot receive failures"
    ) { snapshot, page in
      perPeer("From") { $0.snapshotsReceived.failures }(snapshot, &page)
      if snapshot.unknownSenderSnapshotFailures > 0 {
        page.sample("From=\"UNKNOWN_SNAPSHOT_SENDER\"", snapshot.unknownSenderSnapshotFailures)
      }
    },
    .vector(
      .gauge, "etcd_network_snapshot_receive_inflights_total", "Total number of inflight snapshot receives",
      perPeer("From") { $0.snapshotsReceived.underWay }),
    .vector(
      .histogram, "etcd_network_snapshot_receive_total_duration_seconds",
      "Total latency distributions of v3 snapshot receives",
      timesPerPeer("From") { $0.snapshotsReceived.durations }),
  ]

  private static let pageFamilies: [MetricFamily] = [
    .vector(
      .counter, "etcd_http_received_total",
      "Counter of requests received into the system (successfully parsed and authd)."
    ) { snapshot, page in
      for (method, metrics) in snapshot.v2.sortedRequests {
        page.sample("method=\"\(method)\"", metrics.received)
      }
    },
    .vector(
      .counter, "etcd_http_failed_total",
      "Counter of handle failures of requests (non-watches), by method (GET/PUT etc.) and code (400, 500 etc.)."
    ) { snapshot, page in
      for (method, metrics) in snapshot.v2.sortedRequests {
        for (code, count) in metrics.failed.sorted(by: { $0.key < $1.key }) {
          page.sample("code=\"\(code)\",method=\"\(method)\"", count)
        }
      }
    },
    .vector(
      .histogram, "etcd_http_successful_duration_seconds",
      "Bucketed histogram of processing time (s) of successfully handled requests (non-watches), by method (GET/PUT etc.)."
    ) { snapshot, page in
      for (method, metrics) in snapshot.v2.sortedRequests where metrics.durations.count > 0 {
        page.samples(metrics.durations, labels: "method=\"\(method)\"")
      }
    },
  ]
}
