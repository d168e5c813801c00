import EtcdBase
import EtcdWire

/// One message of a watch response: the whole of it, or a fragment.
package struct WatchMessage: Sendable, Equatable {
  /// Its events: a part of the output's `picks`, or of the bytes of events from history.
  var part: Range<Int>
  package var isFragment: Bool
  /// Length of the encoded WatchResponse.
  package var size: Int
}

/// Encodes a delivery as etcdserverpb.WatchResponse directly from the stored records, without decoding them.
///
/// Create one for each delivery, get its `messages`, then encode each into memory of its `size`.
package struct WatchEncoding {
  private let delivery: WatchDelivery
  private let changes: [Change]
  private let picks: [Int32]
  private let header: ResponseHeader
  private let largestBytes: Int
  /// The picked changes with the records before them. Empty if those are not wanted.
  private var paired: [WatchEvent] = []
  /// The events of a delivery from history. They have their previous pairs already.
  private var history: ArraySlice<UInt8>?
  /// Set if the response cannot be sent as the watcher wants it. Then there are no messages.
  package private(set) var fault: Fault?

  package enum Fault: Sendable, Equatable {
    /// The pair before the change of this revision is compacted.
    case pairCompacted(Int64)
    /// It would be longer than the largest response.
    case tooLarge
  }

  /// `header` has cluster, member and term. The revision is the delivery's. `previous` returns the record that a
  /// change replaced, or nil if it is compacted. It is called only if the watcher wants it, and not for created keys.
  package init(
    _ delivery: WatchDelivery, of output: WatchOutput, header: ResponseHeader,
    largestBytes: Int = Limits.Watch.responseBytes, previous: (Change) -> Bytes? = { _ in nil }
  ) {
    self.delivery = delivery
    self.largestBytes = largestBytes
    (changes, picks) = (output.changes, output.picks)
    var header = header
    header.revision = delivery.revision
    self.header = header
    if case .history(let place) = delivery.kind { history = output.encoded[place].bytes }
    if delivery.kind == .tooLarge { fault = .tooLarge }
    if delivery.options.contains(.previousPair) { gather(previous) }
    if fault == nil, delivery.picks.count > 1, wholeSize > largestBytes { fault = .tooLarge }
  }

  private mutating func gather(_ previous: (Change) -> Bytes?) {
    var bytes = 0
    paired.reserveCapacity(delivery.picks.count)
    for pick in delivery.picks {
      let change: Change = changes[Int(picks[pick])]
      guard let event: WatchEvent = WatchEvent(change, previous) else {
        return fault = .pairCompacted(change.revision.main)
      }
      bytes += event.fieldSize
      if bytes > largestBytes {
        fault = .tooLarge
        return
      }
      paired.append(event)
    }
  }

  private var wholeSize: Int {
    baseSize + (history?.count ?? delivery.picks.reduce(0) { $0 + event(at: $1).fieldSize })
  }

  /// Splits the response if the watcher allows it and its size is not below `limit`. An event is never split. As etcd
  /// 3.4: api/v3rpc/watch.go, sendFragments. `limit` is max-request-bytes and 512 KiB.
  package func messages(limit: Int) -> [WatchMessage] {
    if fault != nil { return [] }
    let base = baseSize
    let whole = wholeSize
    let all: Range<Int> = history?.indices ?? delivery.picks
    if !delivery.options.contains(.fragment) || whole < limit || all.isEmpty {
      return [WatchMessage(part: all, isFragment: false, size: whole)]
    }
    var result: [WatchMessage] = []
    var start = all.lowerBound
    while start < all.upperBound {
      var (size, next): (Int, Int) = (base + 2, start)
      while next < all.upperBound {
        let event: (size: Int, next: Int) = extent(at: next)
        if next > start, size + event.size >= limit { break }
        (size, next) = (size + event.size, event.next)
      }
      let isFragment = next < all.upperBound
      result.append(
        WatchMessage(part: start..<next, isFragment: isFragment, size: isFragment ? size : size - 2))
      start = next
    }
    return result
  }

  /// The whole response, for an owner that passes its events on. Nil after a fault.
  package func decoded() -> WatchResponse? {
    messages(limit: .max).first.flatMap { message in
      try? WatchResponse(decoding: Bytes(encoding: message.size) { encode(message, to: &$0) })
    }
  }

  /// The bytes of the event at a position, and the position of the next one.
  private func extent(at position: Int) -> (size: Int, next: Int) {
    guard let history else { return (event(at: position).fieldSize, position + 1) }
    let length: UInt64? = history[(position + 1)...].withSpan {
      var reader: ByteReader = ByteReader($0)
      return reader.varint()
    }
    let size: Int = 1 + WireSize.delimited(Int(length ?? 0))
    return (size, position + size)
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
    if let history { return history[message.part].withSpan { writer.raw($0) } }
    for pick in message.part { event(at: pick).encode(to: &writer) }
  }

  private var baseSize: Int {
    var size = 1 + WireSize.delimited(header.encodedSize)
    if delivery.watchID != 0 { size += 1 + WireSize.varint(delivery.watchID) }
    if case .compacted(let revision) = delivery.kind { size += 2 + 1 + WireSize.varint(revision) }
    return size
  }

  private func event(at pick: Int) -> WatchEvent {
    paired.isEmpty ? WatchEvent(changes[Int(picks[pick])]) : paired[pick - delivery.picks.lowerBound]
  }
}
