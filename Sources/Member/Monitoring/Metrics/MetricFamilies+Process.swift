import CEtcdShim
import EtcdTelemetry
import EtcdWatchers

// Rows MET-16 and MET-17: the process, the metrics page itself, and those of Go's runtime metrics that have a meaning here.

extension MetricFamily {
  static let reloadFamilies: [MetricFamily] = ReloadStatus.all.map { status in
    .gauge(status.name, status.help) { _ in Double(status.value) }
  }

  static let processFamilies: [MetricFamily] = [
    .vector(.counter, "process_cpu_seconds_total", "Total user and system CPU time spent in seconds.") {
      $1.sample(ProcessFacts.cpuSeconds)
    },
    .gauge("process_open_fds", "Number of open file descriptors.", \.openDescriptors),
    .gauge("process_max_fds", "Maximum number of open file descriptors.", \.descriptorLimit),
    .procGauge("process_resident_memory_bytes", "Resident memory size in bytes.", \.memory.resident),
    .procGauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", \.memory.virtual),
    .gauge("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.") { _ in
      Double(ProcessFacts.addressSpaceLimit)
    },
    .counter(
      "process_network_receive_bytes_total", "Number of bytes received by the process over the network.",
      \.network.received),
    .counter(
      "process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.",
      \.network.sent),
    .gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.") {
      Double($0.startedWall / 10_000_000) / 100
    },
    .gauge("etcd_server_clock_seconds", "Current Unix time according to this member's clock.") {
      Double($0.wall / 1_000_000) / 1_000
    },
    .gauge("os_fd_used", "The number of used file descriptors.", \.openDescriptors),
    .gauge("os_fd_limit", "The file descriptor limit.", \.descriptorLimit),
    .gauge("promhttp_metric_handler_requests_in_flight", "Current number of scrapes being served.") { _ in 1 },
    .vector(
      .counter, "promhttp_metric_handler_requests_total", "Total number of scrapes by HTTP status code."
    ) { snapshot, page in
      // The scrape that is being served counts when it is finished.
      page.sample("code=\"200\"", max(1, snapshot.counters.scrapes) - 1)
      page.sample("code=\"500\"", 0 as UInt64)
      page.sample("code=\"503\"", 0 as UInt64)
    },
    .label("go_info", "Exported for compatibility with Go etcd. The version label is always 'swift'.") { _ in
      "version=\"swift\""
    },
    .gauge(
      "go_goroutines",
      "Number of pending proposals and open watch streams, as an approximation of Go's goroutine count."
    ) {
      Double($0.pendingProposals + $0.watches.streams)
    },
    .procGauge("go_threads", "Number of OS threads created.", \.memory.threads),
    .gauge("go_memstats_alloc_bytes", "Number of bytes allocated and still in use.", \.heap.used),
    .gauge("go_memstats_heap_alloc_bytes", "Number of heap bytes allocated and still in use.", \.heap.used),
    .gauge("go_memstats_heap_inuse_bytes", "Number of heap bytes that are in use.", \.heap.used),
    .gauge("go_memstats_heap_idle_bytes", "Number of heap bytes waiting to be used.", \.heap.free),
    .gauge("go_memstats_heap_sys_bytes", "Number of heap bytes obtained from system.") {
      Double($0.heap.arenas + $0.heap.mapped)
    },
    .gauge("go_memstats_sys_bytes", "Number of bytes obtained from system.") {
      Double($0.heap.arenas + $0.heap.mapped)
    },
  ]

  /// A figure from `/proc` that is never zero in a running process. Without `/proc` the metric has no sample.
  private static func procGauge(
    _ name: StaticString, _ help: StaticString, _ value: @escaping @Sendable (MetricsSnapshot) -> Int
  ) -> MetricFamily {
    .vector(.gauge, name, help) { snapshot, page in
      if value(snapshot) > 0 { page.sample(Double(value(snapshot))) }
    }
  }
}
