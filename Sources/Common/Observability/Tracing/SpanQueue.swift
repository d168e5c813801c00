import EtcdBase
import EtcdEvent
import EtcdTelemetry
import Synchronization

/// The encoded spans of all threads that wait for the collector. When it is full, new spans are dropped.
package final class SpanQueue: Sendable {
  struct Batch {
    var spans: Bytes = []
    var count: Int = 0
  }

  struct Counts {
    /// Includes the batch that is being exported.
    var queuedBytes: Int = 0
    var exported: UInt64 = 0
    var overflowed: UInt64 = 0
    var failed: UInt64 = 0
  }

  private struct State {
    var full: [Batch] = []
    var open: Batch = Batch()
    var counts: Counts = Counts()
  }

  /// Signaled when a batch is full.
  let wake: Wake = Wake()
  private let state: Mutex<State> = Mutex(State())

  var counts: Counts { state.withLock { $0.counts } }

  func add(_ span: Bytes) {
    let hasFilledBatch = state.withLock { state in
      guard state.counts.queuedBytes + span.count <= Limits.Tracing.queuedBytes else {
        state.counts.overflowed += 1
        return false
      }
      let isFull = state.open.spans.count + span.count > Limits.Tracing.batchBytes
      if isFull { state.full.append(exchange(&state.open, with: Batch())) }
      state.open.spans.reserveCapacity(Limits.Tracing.batchBytes)
      state.open.spans += span
      state.open.count += 1
      state.counts.queuedBytes += span.count
      return isFull
    }
    if hasFilledBatch { wake.signal() }
  }

  /// The oldest batch. `finish` must follow.
  func take(onlyFull: Bool) -> Batch? {
    state.withLock { state in
      if !state.full.isEmpty { return state.full.removeFirst() }
      return onlyFull || state.open.count == 0 ? nil : exchange(&state.open, with: Batch())
    }
  }

  func finish(_ batch: Batch, lost: Int) {
    let lost = min(lost, batch.count)
    state.withLock { state in
      state.counts.queuedBytes -= batch.spans.count
      state.counts.exported += UInt64(batch.count - lost)
      state.counts.failed += UInt64(lost)
    }
  }

  package func appendMetrics(to text: inout MetricsText) {
    let counts = counts
    text.begin(
      "etcd_tracing_exported_spans_total", .counter, "Total number of spans that the collector has accepted.")
    text.sample(counts.exported)
    text.begin(
      "etcd_tracing_dropped_spans_total", .counter,
      "Total number of spans dropped because an export failed or the queue was full.")
    text.sample("reason=\"export_failed\"", counts.failed)
    text.sample("reason=\"queue_full\"", counts.overflowed)
    text.begin("etcd_tracing_queued_bytes", .gauge, "Size of the spans that wait for the collector.")
    text.sample(UInt64(counts.queuedBytes))
  }
}
