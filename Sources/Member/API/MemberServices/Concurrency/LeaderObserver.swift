import EtcdBase
import EtcdWire

/// The state machine of one Observe call, which sends the present leader and each new value of its key. Each event returns
/// effects.
///
/// Nothing is stored for a slow client: the watch ends, and once the client has read, it gets the newest leader. As etcd 3.4:
/// clientv3/concurrency/election.go, observe ("will not necessarily fetch all historical leader updates, but will always post the
/// most recent leader value"). In 3.4 a compaction ends the stream; here it continues with the newest leader.
struct LeaderObserver {
  enum Effect: Equatable {
    /// Find the oldest key below the name.
    case read
    /// Watch from this revision on, instead of the previous watch.
    case watch(key: Bytes, rangeEnd: Bytes, from: Int64, puts: Bool)
    case unwatch
    case send(LeaderResponse)
    case refuse(RPCStatus)
  }

  private enum Phase: Equatable {
    case reading
    /// There is no leader; the next key below the prefix will be.
    case awaiting
    case following(Bytes)
    /// The output is full, and the watch has ended.
    case paused
    case over
  }

  let name: Bytes
  private var phase = Phase.reading
  /// The last value sent, which is not sent twice.
  private var sent: (key: Bytes, revision: Int64)?

  init(name: Bytes) { self.name = name }

  /// There is no leader yet.
  var isAwaiting: Bool { phase == .awaiting }

  mutating func start() -> [Effect] { read() }

  private mutating func read() -> [Effect] {
    phase = .reading
    return [.read]
  }

  mutating func leaderRead(_ leader: KeyValue?, header: ResponseHeader) -> [Effect] {
    guard phase == .reading else { return [] }
    if let leader { return follow(leader, header) }
    phase = .awaiting
    return [
      .watch(
        key: LockRecipe.prefix(name), rangeEnd: LockRecipe.prefixEnd(name), from: header.revision + 1,
        puts: true)
    ]
  }

  private mutating func follow(_ leader: KeyValue, _ header: ResponseHeader) -> [Effect] {
    phase = .following(leader.key)
    let watch: Effect = .watch(key: leader.key, rangeEnd: [], from: header.revision + 1, puts: false)
    return send(leader, header) + [watch]
  }

  private mutating func send(_ leader: KeyValue, _ header: ResponseHeader) -> [Effect] {
    if let sent, sent == (leader.key, leader.modRevision) { return [] }
    sent = (leader.key, leader.modRevision)
    return [.send(LeaderResponse(header: header, kv: leader))]
  }

  /// A watched key changed.
  ///
  /// - Parameter canSend: the output has space.
  /// - Parameter header: with the revision of the change.
  mutating func changed(_ pair: KeyValue, isDelete: Bool, header: ResponseHeader, canSend: Bool) -> [Effect] {
    switch phase {
    case .awaiting:
      if isDelete { return [] }
      return follow(pair, header)
    case .following(pair.key):
      if isDelete { return [.unwatch] + read() }
      if canSend { return send(pair, header) }
      phase = .paused
      return [.unwatch]
    default: return []
    }
  }

  /// The watch ended, since a revision that it needed was compacted.
  mutating func watchLost() -> [Effect] {
    switch phase {
    case .awaiting, .following: read()
    default: []
    }
  }

  /// The output has space again.
  mutating func drained() -> [Effect] { phase == .paused ? read() : [] }

  mutating func failed(_ status: RPCStatus) -> [Effect] {
    phase = .over
    return [.unwatch, .refuse(LockRecipe.error(status))]
  }

  mutating func cancelled() -> [Effect] {
    phase = .over
    return [.unwatch]
  }
}
