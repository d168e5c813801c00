import EtcdBackend
import EtcdBase
import EtcdWire

/// A read-only transaction, computed in slices. Its comparisons run at once, its ranges are `RangeComputation`s at
/// one revision. So it may read as much as any range, and neither its length nor its client delays others.
package final class TxnComputation: SlicedReply {
  private let root: Node
  private let header: ResponseHeader
  private var ranges: [RangeComputation] = []
  private var lengths: [Int] = []
  /// The encoded bytes before each range, and behind the last.
  private var frames: [Bytes] = []
  /// Ranges that are written.
  private var written = 0
  private var didWriteFrame = false

  /// One transaction of the tree, with the branch that its comparisons chose.
  private final class Node {
    let succeeded: Bool
    let operations: [Operation]
    /// Length of the encoded TxnResponse.
    var byteCount = 0

    init(succeeded: Bool, _ operations: [Operation]) {
      self.succeeded = succeeded
      self.operations = operations
    }
  }

  private enum Operation {
    /// The next of `ranges`.
    case range
    case txn(Node)
    case nothing
  }

  /// Errors: a range's revision is compacted or in the future.
  package init(store: Store, request: TxnRequest, header: ResponseHeader, hiddenKeyBytes: Int = 0)
    throws(RPCStatus)
  {
    let branch = store.chosenBranch(of: request)
    try store.checkRanges(of: request, branch)
    var header = header
    header.revision = store.visibleRevision
    self.header = header
    var ranges: [RangeComputation] = []
    root = try Self.node(request, branch, store, hiddenKeyBytes, &ranges)
    self.ranges = ranges
  }

  private static func node(
    _ request: TxnRequest, _ branch: ChosenBranch, _ store: Store, _ hiddenKeyBytes: Int,
    _ ranges: inout [RangeComputation]
  ) throws(RPCStatus) -> Node {
    var nested = branch.nested[...]
    var operations: [Operation] = []
    for operation in branch.succeeded ? request.success : request.failure {
      switch operation.request {
      case .requestRange(let range)?:
        ranges.append(
          try RangeComputation(
            store: store, request: range, header: ResponseHeader(), hiddenKeyBytes: hiddenKeyBytes))
        operations.append(.range)
      case .requestTxn(let inner)?:
        guard let innerBranch = nested.popFirst() else { broken("a nested transaction without its branch") }
        operations.append(.txn(try node(inner, innerBranch, store, hiddenKeyBytes, &ranges)))
      case .requestPut?, .requestDeleteRange?: broken("a transaction that writes is answered as one that reads")
      case nil: operations.append(.nothing)
      }
    }
    return Node(succeeded: branch.succeeded, operations)
  }

  package var heldRows: Int { ranges.reduce(0) { $0 + $1.heldRows } }

  package func measure(rows: Int, wait: DiskWait? = nil) throws(RPCStatus) -> Int? {
    // A small range costs as much as a few rows.
    for _ in 0..<max(1, rows / 8) where lengths.count < ranges.count {
      guard let length = try ranges[lengths.count].measure(rows: rows, wait: wait) else { return nil }
      lengths.append(length)
    }
    if lengths.count < ranges.count { return nil }
    if frames.isEmpty { layOut() }
    return root.byteCount
  }

  package func write(
    rows: Int, bytes: Int, splitsRows: Bool, wait: DiskWait? = nil, to output: inout ByteWriter
  ) throws(RPCStatus) -> Bool {
    let end = output.count + bytes
    while written < ranges.count {
      if !didWriteFrame { output.append(frames[written]) }
      didWriteFrame = true
      let space = max(1, end - output.count)
      guard try ranges[written].write(rows: rows, bytes: space, splitsRows: splitsRows, wait: wait, to: &output)
      else {
        return false
      }
      written += 1
      didWriteFrame = false
      if output.count >= end { return false }
    }
    output.append(frames[written])
    return true
  }

  // MARK: Layout

  /// Tags of etcdserverpb.TxnResponse and ResponseOp.
  private enum Field {
    static let header: UInt8 = 1 << 3 | 2
    static let succeeded: UInt8 = 2 << 3
    static let response: UInt8 = 3 << 3 | 2
    static let range: UInt8 = 1 << 3 | 2
    static let txn: UInt8 = 4 << 3 | 2
  }

  private func layOut() {
    var place = 0
    size(root, header, &place)
    var frame = ByteWriter()
    place = 0
    write(root, header, &place, &frame)
    frames.append(frame.bytes)
  }

  /// Nested transactions have an empty header. As etcd 3.4: etcdserver/apply.go, newTxnResp.
  private func size(_ node: Node, _ header: ResponseHeader, _ place: inout Int) {
    node.byteCount = 1 + WireSize.delimited(header.encodedSize) + (node.succeeded ? 2 : 0)
    for operation in node.operations {
      if case .txn(let inner) = operation { size(inner, ResponseHeader(), &place) }
      node.byteCount += 1 + WireSize.delimited(size(of: operation, place))
      if case .range = operation { place += 1 }
    }
  }

  /// Length of the ResponseOp around a response.
  private func size(of operation: Operation, _ place: Int) -> Int {
    switch operation {
    case .range: 1 + WireSize.delimited(lengths[place])
    case .txn(let inner): 1 + WireSize.delimited(inner.byteCount)
    case .nothing: 0
    }
  }

  private func write(
    _ node: Node, _ header: ResponseHeader, _ place: inout Int, _ frame: inout ByteWriter
  ) {
    frame.append(Field.header)
    frame.append(varint: UInt64(header.encodedSize))
    header.append(to: &frame)
    if node.succeeded {
      frame.append(Field.succeeded)
      frame.append(1 as UInt8)
    }
    for operation in node.operations {
      frame.append(Field.response)
      frame.append(varint: UInt64(size(of: operation, place)))
      switch operation {
      case .range:
        frame.append(Field.range)
        frame.append(varint: UInt64(lengths[place]))
        place += 1
        frames.append(frame.bytes)
        frame = ByteWriter()
      case .txn(let inner):
        frame.append(Field.txn)
        frame.append(varint: UInt64(inner.byteCount))
        write(inner, ResponseHeader(), &place, &frame)
      case .nothing: break
      }
    }
  }
}
