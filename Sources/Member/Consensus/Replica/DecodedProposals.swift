import EtcdBase
import EtcdWire

/// The requests that this member has proposed, kept in decoded form so that applying their entries does not decode them again.
///
/// All members must apply the same request. A kept request is therefore used only for an entry with exactly the bytes that it was
/// encoded to, and is kept only if those bytes decode to it again. Any other entry is decoded, as on the other members.
///
/// Proposals are normally applied in the order in which they were made, so an entry is compared with the oldest one only. After a
/// proposal was lost, the later ones are decoded until its caller has failed.
struct DecodedProposals {
  /// The requests and their encodings, oldest first. The arrays are separate so that a request can be moved out without a copy.
  private var requests: [InternalRaftRequest?] = []
  private var encodings: [Bytes] = []
  /// The elements before this position are removed.
  private var head: Int = 0
  /// The encoded size of all kept requests, at most `Limits.Replica.decodedProposalBytes`.
  private(set) var byteCount: Int = 0

  /// Keeps a request that was encoded to `data`, if it is of a suitable kind and there is space.
  mutating func add(_ request: consuming InternalRaftRequest, encoded data: Bytes) {
    guard byteCount + data.count <= Limits.Replica.decodedProposalBytes else { return }
    guard Self.isFlatWrite(request) else { return }
    requests.append(consume request)
    encodings.append(data)
    byteCount += data.count
    assert((try? InternalRaftRequest(decoding: data)) == requests.last, "a request differs from its entry")
  }

  /// Removes and returns the oldest request if `entry` is its proposal.
  mutating func remove(for entry: Entry) -> InternalRaftRequest? {
    guard head < encodings.count, let data: Bytes = entry.data, encodings[head].count == data.count,
      compareBytes(encodings[head], data) == 0
    else { return nil }
    return removeOldest()
  }

  /// Drops the oldest requests, up to the first one that a caller still waits for.
  mutating func dropFinished(isWaiting: (UInt64) -> Bool) {
    while head < requests.count, !isWaiting(requests[head]?.header?.id ?? 0) { _ = removeOldest() }
  }

  private mutating func removeOldest() -> InternalRaftRequest? {
    let request: InternalRaftRequest? = requests[head].take()
    byteCount -= encodings[head].count
    encodings[head] = []
    head += 1
    if head == requests.count || head >= Limits.Replica.finishedProposals {
      requests.removeFirst(head)
      encodings.removeFirst(head)
      head = 0
    }
    return request
  }

  /// Nested transactions are excluded. An entry is one level deeper than its request, so a request at
  /// `Limits.Input.messageNesting` would be applied here while the other members cannot decode it.
  private static func isFlatWrite(_ request: InternalRaftRequest) -> Bool {
    switch request.body {
    case .put, .deleteRange: true
    case .txn(let txn): !txn.success.contains(where: isTxn) && !txn.failure.contains(where: isTxn)
    default: false
    }
  }

  private static func isTxn(_ operation: RequestOp) -> Bool {
    if case .requestTxn = operation.request { true } else { false }
  }
}
