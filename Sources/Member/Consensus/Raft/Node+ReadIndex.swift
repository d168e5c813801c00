import EtcdBase
import EtcdWire

/// Reads that wait for a quorum to confirm the leader, oldest first.
struct PendingReads {
  struct Waiting {
    let request: RaftMessage
    /// The leader's `commitBound` when the request came. The reader must have applied this much.
    let index: UInt64
    /// Heartbeats for this read carry this number.
    let number: UInt64
    var confirmed: [UInt64]
  }

  private(set) var waiting: [Waiting] = []
  /// Reads that came before the leader had committed an entry of its term.
  private(set) var early: [RaftMessage] = []
  /// Never reset, so that a response to an earlier round never counts for a later one.
  private var lastNumber: UInt64 = 0

  var count: Int { waiting.count + early.count }

  /// The context of heartbeats. Their responses confirm the newest read, and with it all older ones.
  var newestContext: Bytes? { waiting.last.map { Self.context($0.number) } }

  mutating func hold(_ request: RaftMessage) { early.append(request) }
  mutating func removeEarly() -> [RaftMessage] {
    defer { early = [] }
    return early
  }

  /// Adds a read and returns the context for its heartbeats.
  mutating func add(_ request: RaftMessage, index: UInt64, confirmedBy id: UInt64) -> Bytes {
    lastNumber += 1
    waiting.append(Waiting(request: request, index: index, number: lastNumber, confirmed: [id]))
    return Self.context(lastNumber)
  }

  /// Adds a confirmation. Returns all members that have confirmed this read, or nil if it no longer waits.
  mutating func confirm(_ context: Bytes, by id: UInt64) -> (place: Int, by: [UInt64])? {
    guard context.count == 8 else { return nil }
    let number = context.reduce(0) { $0 << 8 | UInt64($1) }
    guard let place = waiting.firstIndex(where: { $0.number == number }) else { return nil }
    if !waiting[place].confirmed.contains(id) { waiting[place].confirmed.append(id) }
    return (place, waiting[place].confirmed)
  }

  /// Removes the read at `place` and all older ones. A member that leads now also led when they came.
  mutating func remove(through place: Int) -> [Waiting] {
    defer { waiting.removeFirst(place + 1) }
    return Array(waiting[...place])
  }

  mutating func reset() {
    waiting = []
    early = []
  }

  private static func context(_ number: UInt64) -> Bytes {
    Bytes(bigEndian: number)
  }
}

extension Node {
  /// Requests an index to read at. The response is a `ReadState` with the same `context`. It never comes if there is
  /// no leader or a message is lost: the owner then retries with a new context.
  ///
  /// - Parameter question: for the owner of the leader, who gets it once a quorum has confirmed the leadership. Go etcd and earlier
  ///   releases ignore it.
  package mutating func readIndex(_ context: Bytes, question: Bytes? = nil) throws(RaftError) {
    // A leader that needs nobody's confirmation needs no message either.
    if role == .leader, question == nil, isOnlyVoter, log.term(at: log.committed) == term {
      return readStates.append(ReadState(index: log.committed, context: context))
    }
    var request = RaftMessage(
      type: .readIndex, logTerm: writesBehind ? term : 0, entries: [Entry(data: context)])
    request.context = question
    try receive(request)
  }

  /// Responds to a follower's read request that has a question.
  package mutating func answer(_ read: ReadState, of follower: UInt64, with answer: Bytes) {
    var response = RaftMessage(
      type: .readIndexResp, to: follower, index: read.index, entries: [Entry(data: read.context)])
    response.context = answer
    if role == .leader { send(response) }
  }

  /// Handles a read request on the leader.
  ///
  /// Unlike 3.4, heartbeats carry a number of the leader's, not the reader's context. Otherwise late confirmations of
  /// a first request could confirm a repeated one with the same context (etcd issue 20418, fixed in 3.4.42 on the
  /// reader's side). Followers echo the context, so nothing changes for them.
  mutating func handleReadRequest(_ m: RaftMessage) throws(RaftError) {
    guard m.entries.count == 1 else {
      logger(.error, "\(hexID) invalid format of MsgReadIndex from \(m.from.hex)")
      return
    }
    if reads.count >= Limits.Raft.pendingReads { throw .tooManyReads }
    // A leader does not know the commit index of its predecessors until an entry of its own term is committed. This
    // holds for a single voter too: its last entries may not be durable yet.
    if log.term(at: log.committed) != term {
      reads.hold(m)
      return
    }
    startRead(m)
  }

  private mutating func startRead(_ m: RaftMessage) {
    if isOnlyVoter || isConfirmedByItsSender(m) {
      completeRead(m, index: commitBound)
      return
    }
    let context = reads.add(m, index: commitBound, confirmedBy: id)
    if Self.waitsForHeartbeat(m.entries[0].data) { return }
    // The witness confirms the read with the next heartbeat, should the others not do so first.
    broadcastHeartbeat(context: context, except: reliesOnWitness ? 0 : witness)
  }

  /// A read needs a quorum of members that were still in this term after it began. The request of a follower proves that for its sender,
  /// exactly as a heartbeat response would, so with three voters no heartbeats are needed. It proves nothing for other pending reads,
  /// which may have begun later.
  ///
  /// `logTerm` has the sender's term when it made the request. Go etcd neither sets nor reads it.
  private func isConfirmedByItsSender(_ m: RaftMessage) -> Bool {
    m.logTerm == term && formsQuorum(with: m.from)
  }

  /// The context of a read that no client waits for. Those of clients have eight bytes.
  ///
  /// - Parameter waitsForHeartbeat: the leader confirms it with its next regular heartbeats, instead of sending extra ones. Go etcd
  ///   ignores that.
  package static func probeContext(_ id: UInt64, waitsForHeartbeat: Bool) -> Bytes {
    Bytes(bigEndian: id) + [waitsForHeartbeat ? 1 : 0]
  }

  private static func waitsForHeartbeat(_ context: Bytes?) -> Bool { context?.count == 9 && context?.last == 1 }

  /// Starts the reads that came before an entry of this term was committed.
  mutating func startEarlyReads() {
    if reads.early.isEmpty { return }
    for request in reads.removeEarly() { startRead(request) }
  }

  mutating func confirmRead(_ m: RaftMessage) {
    guard let context = m.context, !context.isEmpty,
      let (place, confirmed) = reads.confirm(context, by: m.from),
      tracker.membership.voters.result({ confirmed.contains($0) ? true : nil }) == .won
    else { return }
    for read in reads.remove(through: place) { completeRead(read.request, index: read.index) }
  }

  private mutating func completeRead(_ request: RaftMessage, index: UInt64) {
    if let question = request.context {
      readStates.append(
        ReadState(
          index: index, context: request.entries[0].data ?? [],
          attachment: .question(question, from: request.from == 0 ? id : request.from)))
    } else if request.from == 0 || request.from == id {
      readStates.append(ReadState(index: index, context: request.entries[0].data ?? []))
    } else {
      send(
        RaftMessage(type: .readIndexResp, to: request.from, index: index, entries: request.entries))
    }
  }

  /// Handles the leader's response to a forwarded read.
  mutating func handleReadResponse(_ m: RaftMessage) {
    guard m.entries.count == 1 else {
      logger(
        .error,
        "\(hexID) invalid format of MsgReadIndexResp from \(m.from.hex), entries count: \(m.entries.count)")
      return
    }
    readStates.append(
      ReadState(index: m.index, context: m.entries[0].data ?? [], attachment: m.context.map { .answer($0) }))
  }
}
