import EtcdBase
import EtcdEvent
import EtcdReplica
import EtcdTracing
import EtcdWAL
import EtcdWire

/// Follows sampled writes through the replica's output, and records a span for each step:
///
///     leader:    queue │ replication       │ apply         follower:  queue │ replication           │ apply
///                      │ fsync     │                                               │ fsync   │
///
/// An entry is recognized by its request ID, so neither the log nor the peer protocol carries a trace context.
final class WriteTraces {
  private final class Write {
    let parent: TraceSpan
    var queue: TraceSpan?
    var replication: TraceSpan?
    /// Nil while the entry is not in this member's log.
    var index: UInt64?

    init(_ parent: TraceSpan) { (self.parent, queue) = (parent, parent.child("queue")) }
  }

  /// By request ID. Each open call has at most one.
  private var writes: [UInt64: Write] = [:]
  /// Oldest first. They are kept apart, because the other members can commit an entry before it is durable here.
  private var syncs: [(batch: UInt64, span: TraceSpan)] = []

  func proposed(_ request: InternalRaftRequest.Body, id: UInt64, _ trace: CallTrace) {
    trace.onEnd.take()?()
    // The member may have chosen the ID.
    if case .leaseGrant(let grant) = request { trace.innermost.set("id", grant.id) }
    trace.innermost.addEvent("Send raft proposal")
    writes[id] = Write(trace.innermost)
    trace.onEnd = { [weak self] in self?.abandon(id) }
  }

  /// Call it before the output is carried out.
  func observe(_ output: ReplicaOutput, isLeader: Bool) {
    guard !writes.isEmpty else { return }
    for message in output.messages where message.type == .prop {
      for entry in message.entries { if let write = write(of: entry) { leaveQueue(write, isLeader: false) } }
    }
    for case .write(let batch, let entries, _, _, _) in output.diskTasks {
      appended(entries, batch: batch, isLeader: isLeader)
    }
  }

  private func appended(_ entries: [Entry], batch: UInt64, isLeader: Bool) {
    guard let first = entries.first?.index else { return }
    // A new leader may replace the end of the log.
    for write in writes.values where write.index ?? 0 >= first { write.index = nil }
    for entry in entries {
      guard let write = write(of: entry) else { continue }
      leaveQueue(write, isLeader: isLeader)
      write.index = entry.index
      write.replication?.set("index", entry.index)
      if syncs.count < Limits.Tracing.openSyncs { syncs.append((batch, write.parent.child("fsync"))) }
    }
  }

  private func leaveQueue(_ write: Write, isLeader: Bool) {
    guard let queue = write.queue.take() else { return }
    let now = EventLoop.clock
    queue.end(at: now)
    write.replication = write.parent.child("replication", at: now)
    write.replication?.set("is_leader", isLeader)
  }

  func written(through batch: UInt64, _ work: WALWork) {
    guard !syncs.isEmpty else { return }
    let (now, count) = (EventLoop.clock, syncs.firstIndex { $0.batch > batch } ?? syncs.count)
    for (_, span) in syncs[..<count] {
      span.set("batch_bytes", work.bytes)
      span.set("write_seconds", work.writeTime)
      span.set("fsync_seconds", work.syncTime)
      span.end(at: now)
    }
    syncs.removeFirst(count)
  }

  func committed(through index: UInt64) {
    guard !writes.isEmpty else { return }
    let now = EventLoop.clock
    for write in writes.values where write.index ?? .max <= index { write.replication.take()?.end(at: now) }
  }

  func applied(id: UInt64, since start: Instant) {
    guard let write = writes.removeValue(forKey: id) else { return }
    write.parent.child("apply", at: start).end()
    write.parent.addEvent("Receive raft result")
  }

  /// Shows the step in which a write was when its call ended.
  private func abandon(_ id: UInt64) {
    guard let write = writes.removeValue(forKey: id), let step = write.queue ?? write.replication else {
      return
    }
    step.failure = "the call ended before this step was complete"
    step.end()
  }

  /// Reads only `InternalRaftRequest.header`, because most entries are not sampled.
  private func write(of entry: Entry) -> Write? {
    guard entry.type == .normal, let data = entry.data else { return nil }
    let id: UInt64? = try? data.withSpan { bytes in
      var reader = WireReader(bytes)
      return try reader.seek(tag: 100 << 3 | 2) ? RequestHeader(decoding: reader.raw()).id : nil
    }
    return id.flatMap { writes[$0] }
  }
}
