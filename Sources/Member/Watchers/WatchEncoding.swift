import Base
import Wire

/// One message of a watch response: the whole of it, or a fragment.
package struct WatchMessage: Sendable, Equatable {
  /// The part of the output's `picks` that it carries.
  package var picks: Range<Int>
  package var isFragment: Bool
  /// Length of the encoded WatchResponse.
  package var size: Int
}

/// Encodes a delivery as etcdserverpb.WatchResponse directly from the stored records, without decoding them.
///
/// Create one for each delivery, get its `messages`, then encode each into memory of its `size`.
package struct WatchEncoding {
  private let delivery: WatchDelivery
  private let output: WatchOutput
  private let header: ResponseHeader
  /// The record before each picked change, empty if there was none. The list is empty if none is wanted.
  private var previous: [Bytes] = []
  /// Set if the response cannot be sent as the watcher wants it. Then there are no messages.
  package private(set) var fault: Fault?

  package enum Fault: Sendable, Equatable {
    /// The pair before the change of this revision is compacted.
    case pairCompacted(Int64)
    /// It would be longer than `Limits.Watch.responseBytes`.
    case tooLarge
  }

  /// `header` has cluster, member and term. The revision is the delivery's. `previous` returns the record that a
  /// change replaced, or nil if it is compacted. It is called only if the watcher wants it, and not for created keys.
  package init(
    _ delivery: WatchDelivery, of output: WatchOutput, header: ResponseHeader,
    previous: (Change) -> Bytes? = { _ in nil }
  ) {
    self.delivery = delivery
    self.output = output
    var header = header
    header.revision = delivery.revision
    self.header = header
    if delivery.options.contains(.previousPair) { gather(previous) }
    if fault == nil, delivery.picks.count > 1, wholeSize > Limits.Watch.responseBytes { fault = .tooLarge }
  }

  private mutating func gather(_ previous: (Change) -> Bytes?) {
    var bytes = 0
    self.previous.reserveCapacity(delivery.picks.count)
    for pick in delivery.picks {
      let change = output.changes[Int(output.picks[pick])]
      guard let record = change.isCreate ? [] : previous(change) else {
        fault = .pairCompacted(change.revision.main)
        return self.previous = []
      }
      bytes += record.count
      if bytes > Limits.Watch.responseBytes {
        fault = .tooLarge
        return self.previous = []
      }
      self.previous.append(record)
    }
  }

  private var wholeSize: Int { baseSize + delivery.picks.reduce(0) { $0 + fieldSize($1) } }

  /// Splits the response if the watcher allows it and its size is not below `limit`. An event is never split. As etcd
  /// 3.4: api/v3rpc/watch.go, sendFragments. `limit` is max-request-bytes and 512 KiB.
  package func messages(limit: Int) -> [WatchMessage] {
    if fault != nil { return [] }
    let base = baseSize
    let whole = wholeSize
    if !delivery.options.contains(.fragment) || whole < limit || delivery.picks.count < 2 {
      return [WatchMessage(picks: delivery.picks, isFragment: false, size: whole)]
    }
    var result: [WatchMessage] = []
    var start = delivery.picks.lowerBound
    while start < delivery.picks.upperBound {
      var next = start + 1
      var size = base + 2 + fieldSize(start)
      while next < delivery.picks.upperBound, size + fieldSize(next) < limit {
        size += fieldSize(next)
        next += 1
      }
      let isFragment = next < delivery.picks.upperBound
      result.append(
        WatchMessage(picks: start..<next, isFragment: isFragment, size: isFragment ? size : size - 2))
      start = next
    }
    return result
  }

  package func encode(_ message: WatchMessage, to writer: inout WireWriter) {
    writer.byte(0x0a)
    writer.message(header)
    if delivery.watchID != 0 {
      writer.byte(0x10)
      writer.varint(UInt64(bitPattern: delivery.watchID))
    }
    if case .compacted(let revision) = delivery.kind {
      writer.byte(0x20)
      writer.bool(true)
      writer.byte(0x28)
      writer.varint(UInt64(bitPattern: revision))
    }
    if message.isFragment {
      writer.byte(0x38)
      writer.bool(true)
    }
    for pick in message.picks { encodeEvent(pick, to: &writer) }
  }

  /// The whole response as bytes, for callers that do not frame it.
  package func encoded(_ message: WatchMessage) -> Bytes {
    Bytes(unsafeUninitializedCapacity: message.size) { buffer, count in
      var writer = WireWriter(UnsafeMutableRawBufferPointer(buffer))
      encode(message, to: &writer)
      writer.finish()
      count = message.size
    }
  }

  private var baseSize: Int {
    var size = 1 + WireSize.delimited(header.encodedSize)
    if delivery.watchID != 0 { size += 1 + WireSize.varint(delivery.watchID) }
    if case .compacted(let revision) = delivery.kind { size += 2 + 1 + WireSize.varint(revision) }
    return size
  }

  private func fieldSize(_ pick: Int) -> Int { 1 + WireSize.delimited(eventSize(pick)) }

  private func eventSize(_ pick: Int) -> Int {
    let change = output.changes[Int(output.picks[pick])]
    let before = previousRecord(pick)
    return (change.isDelete ? 2 : 0) + 1 + WireSize.delimited(change.record.count)
      + (before.isEmpty ? 0 : 1 + WireSize.delimited(before.count))
  }

  private func encodeEvent(_ pick: Int, to writer: inout WireWriter) {
    let change = output.changes[Int(output.picks[pick])]
    let before = previousRecord(pick)
    writer.byte(0x5a)
    writer.varint(UInt64(eventSize(pick)))
    if change.isDelete {
      writer.byte(0x08)
      writer.byte(1)
    }
    writer.byte(0x12)
    writer.bytes(change.record)
    if !before.isEmpty {
      writer.byte(0x1a)
      writer.bytes(before)
    }
  }

  private func previousRecord(_ pick: Int) -> Bytes {
    previous.isEmpty ? [] : previous[pick - delivery.picks.lowerBound]
  }
}
