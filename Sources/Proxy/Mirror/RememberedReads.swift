import EtcdBase

/// The reads that members allowed most recently, which the mirror may serve during an outage.
///
/// A denial of one read suggests that the client has lost other permissions too, so its remembered reads become due for another check.
/// They are not checked periodically, because every use of a simple token extends its life.
struct RememberedReads {
  typealias Read = ReadRights.Read

  private struct Client: Hashable {
    let token: Bytes
    let user: Bytes
    init(of read: Read) { (token, user) = (read.token, read.user) }
  }

  /// One pass over the reads of a client.
  private struct Review {
    var remaining: [Read] = []
    /// The client was denied again after this pass began.
    var needsAnotherPass: Bool = false
  }

  private var reads: [Client: Set<Read>] = [:]
  private var count: Int = 0
  private var byteCount: Int = 0
  private var reviews: [Client: Review] = [:]
  /// Clients take turns, so that one with many reads does not delay the others.
  private var turns: [Client] = []

  var isEmpty: Bool { reads.isEmpty }

  func contains(_ read: Read) -> Bool { reads[Client(of: read)]?.contains(read) == true }

  /// Does nothing if the table is full.
  mutating func insert(_ read: Read) {
    guard count < Limits.Mirror.rights, byteCount + read.byteCount <= Limits.Mirror.rightsBytes,
      reads[Client(of: read), default: []].insert(read).inserted
    else { return }
    count += 1
    byteCount += read.byteCount
  }

  /// Forgets the read, and schedules a check of the same client's other reads.
  mutating func noteDenial(of read: Read) {
    let client = Client(of: read)
    if reads[client]?.remove(read) != nil {
      count -= 1
      byteCount -= read.byteCount
    }
    if reads[client]?.isEmpty == false {
      reviews[client, default: Review()].needsAnotherPass = true
    } else {
      (reads[client], reviews[client]) = (nil, nil)
    }
  }

  /// Returns the next reads to check. They remain allowed until a member denies them.
  mutating func takeDue(limit: Int) -> [Read] {
    var due: [Read] = []
    while due.count < limit, !reviews.isEmpty {
      if turns.isEmpty { turns = Array(reviews.keys) }
      let client = turns.removeLast()
      if let read = reviews[client]?.remaining.popLast() {
        due.append(read)
      } else if reviews.removeValue(forKey: client)?.needsAnotherPass == true {
        reviews[client] = Review(remaining: Array(reads[client] ?? []))
      }
    }
    return due
  }
}
