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
    let certificateID: String?

    init(of read: Read) {
      token = read.token
      user = read.user
      certificateID = read.certificateID
    }
  }

  /// One pass over the reads of a client.
  private struct Review {
    var remaining: [Read] = []
    /// The client was denied again after this pass began.
    var needsAnotherPass: Bool = false
  }

  /// Each read has the value of `clock` at which it was last allowed.
  private var reads: [Client: [Read: Int]] = [:]
  private var clock: Int = 0
  private var count: Int = 0
  private var byteCount: Int = 0
  private var reviews: [Client: Review] = [:]
  /// Clients take turns, so that one with many reads does not delay the others.
  private var turns: [Client] = []

  var isEmpty: Bool { reads.isEmpty }

  func contains(_ read: Read) -> Bool { reads[Client(of: read)]?[read] != nil }

  /// A full table evicts its oldest eighth, so that sorting is rare. `Read.open` stays, because it records that authentication was off.
  mutating func insert(_ read: Read) {
    clock += 1
    guard reads[Client(of: read), default: [:]].updateValue(clock, forKey: read) == nil else { return }
    count += 1
    byteCount += read.byteCount
    guard count > Limits.Mirror.rights || byteCount > Limits.Mirror.rightsBytes else { return }
    for (old, _) in reads.values.joined().sorted(by: { $0.value < $1.value }) where old != .open {
      if count > Limits.Mirror.rights / 8 * 7 || byteCount > Limits.Mirror.rightsBytes / 8 * 7 { remove(old) }
    }
  }

  private mutating func remove(_ read: Read) {
    let client = Client(of: read)
    guard reads[client]?.removeValue(forKey: read) != nil else { return }
    count -= 1
    byteCount -= read.byteCount
    if reads[client]?.isEmpty == true { (reads[client], reviews[client]) = (nil, nil) }
  }

  /// Forgets the read, and schedules a check of the same client's other reads.
  mutating func noteDenial(of read: Read) {
    remove(read)
    if reads[Client(of: read)] != nil { reviews[Client(of: read), default: Review()].needsAnotherPass = true }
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
        reviews[client] = Review(remaining: reads[client]?.map(\.key) ?? [])
      }
    }
    return due
  }
}
