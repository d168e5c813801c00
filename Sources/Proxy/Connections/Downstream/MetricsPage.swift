import EtcdBase
import EtcdEvent
import EtcdTelemetry

/// The page `/metrics` of a proxy. Each of its parts adds its own metrics.
package final class MetricsPage {
  private var sections: [(inout MetricsText) -> Void] = []
  private let startSeconds: Double

  package init(_ loop: EventLoop) { startSeconds = Double(loop.wallNanoseconds) / 1e9 }

  /// Gets the pages of the program's other threads, and calls back with them; nil with one thread.
  package var others: ((@escaping ([Bytes]) -> Void) -> Void)?

  /// Gets the page of all threads from the main one; nil there.
  package var remote: ((@escaping (Bytes) -> Void) -> Void)?

  /// Calls `done` with the page of all threads, now or later.
  package func collect(_ done: @escaping (Bytes) -> Void) {
    if let remote { return remote(done) }
    guard let others else { return done(text()) }
    others { [self] pages in done(MetricsSum.of([text()] + pages)) }
  }

  package func add(_ section: @escaping (inout MetricsText) -> Void) { sections.append(section) }

  package func text() -> Bytes {
    var text = MetricsText(capacity: 8 * 1024)
    for section in sections { section(&text) }
    appendProcess(to: &text)
    return text.bytes
  }

  /// The metrics that every Prometheus client library has about its process.
  private func appendProcess(to text: inout MetricsText) {
    let memory = ProcessFacts.memory
    text.begin("process_cpu_seconds_total", .counter, "Total user and system CPU time spent in seconds.")
    text.sample(ProcessFacts.cpuSeconds)
    text.gauge("process_max_fds", "Maximum number of open file descriptors.", ProcessFacts.descriptorLimit)
    text.gauge("process_open_fds", "Number of open file descriptors.", ProcessFacts.openDescriptors)
    text.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", memory.resident)
    text.begin("process_start_time_seconds", .gauge, "Start time of the process since unix epoch in seconds.")
    text.sample(startSeconds)
    text.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", memory.virtual)
  }
}

extension MetricsText {
  /// A gauge without labels.
  package mutating func gauge(_ name: StaticString, _ help: StaticString, _ value: some BinaryInteger) {
    begin(name, .gauge, help)
    sample(UInt64(clamping: value))
  }

  /// A counter without labels.
  package mutating func counter(_ name: StaticString, _ help: StaticString, _ value: UInt64) {
    begin(name, .counter, help)
    sample(value)
  }
}
