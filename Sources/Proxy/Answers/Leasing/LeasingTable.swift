import EtcdBase
import EtcdPolicy
import EtcdSharing
import EtcdWire

/// Decides which keys the proxy owns and what they hold. It does no I/O.
///
/// The proxy owns a key from the creation of its leasing key until that is deleted or the session ends. Nobody else writes the key
/// meanwhile, so a value that was read once stays valid. Only the proxy's own writes change it. While one is under way the key is not read
/// from, and its outcome is applied afterwards. If the outcome cannot be computed, the value is read again: that happens after two writes at
/// once, or after a write that bypassed the protocol.
///
/// A write whose outcome is unknown may still happen later. Then the key is given back: such a write compares its leasing key, and fails once
/// that is deleted.
struct LeasingTable {
  /// How a write of a key must be guarded. `born` is the create revision of the proxy's leasing key.
  enum Standing: Equatable {
    case owned(born: Int64)
    /// The key is being given back, and no longer read from.
    case returning(born: Int64)
    case free
  }
  enum Read: Equatable {
    case reply(KeyValue?, asOf: Int64)
    /// Acquire the key, which also reads it.
    case acquire
    /// The proxy owns the key, and must read its value from a member.
    case fetch(born: Int64)
    /// A member answers.
    case pass
  }
  enum Effect: Equatable {
    /// Watch the key from this revision on.
    case watch(Key, from: Int64)
    case unwatch(Key)
    /// Delete the key's leasing key.
    case giveBack(Key, born: Int64)
    /// The leasing key of a key was deleted at this revision.
    case freed(Key, at: Int64)
  }

  private struct Owned {
    let born: Int64
    var pair: KeyValue?
    var isKnown = false
    /// The revision at which the pair was read or written.
    var asOf: Int64 = 0
    /// The newest known change of the key. An older read is outdated.
    var floor: Int64
    /// The proxy's own writes under way.
    var writes = 0
    /// The replies to these writes are not enough to compute the value.
    var isAmbiguous = false
    /// The revision of an event that came while a write was under way; 0 without one. It should be the write's own.
    var eventRevision: Int64 = 0
    var isFetching = false
    var lastUse: UInt64

    var size: Int { (pair?.value.count ?? 0) + (pair?.key.count ?? 0) }
    mutating func forget() {
      pair = nil
      isKnown = false
    }

    /// Applies a write. Returns true if the key must be given back: the outcome is unknown, or the write gave it a lease.
    mutating func apply(_ outcome: Outcome, to key: Key) -> Bool {
      if case .unknown = outcome { return true }
      guard case .committed(let changes, let revision) = outcome else { return false }
      let touching = changes.filter { $0.touches(key) }
      let isOwnChange = eventRevision == 0 || eventRevision == revision
      if isKnown, asOf >= revision {
        // The key was read after the write.
      } else if isKnown, !isAmbiguous, isOwnChange, floor <= revision {
        for change in touching { pair = change.applied(to: pair, at: revision) }
        asOf = revision
      } else {
        forget()
      }
      if !touching.isEmpty { floor = max(floor, revision) }
      return touching.contains { if case .put(let put) = $0 { put.lease != 0 } else { false } }
    }
  }
  private enum State {
    /// The request is under way. Others have already claimed leasing keys created up to revision `spoiled`.
    case acquiring(spoiled: Int64)
    case owned(Owned)
    case returning(born: Int64)
  }

  let keys: LeasingKeys
  /// The lease of the proxy's leasing keys; 0 while there is none.
  private(set) var session: Int64 = 0
  private var states: [Key: State] = [:]
  /// Keys that other clients write. They are not acquired again before this time.
  private var resting: [Key: Instant] = [:]
  /// Keys that were read while the table was full. A second read replaces other keys.
  private var seenOnce: Set<Key> = []
  private var byteCount = 0
  private var clock: UInt64 = 0
  private(set) var hits: UInt64 = 0
  private(set) var revoked: UInt64 = 0

  init(_ keys: LeasingKeys) { self.keys = keys }

  var count: Int { states.count { if case .owned = $0.value { true } else { false } } }

  // MARK: The session

  mutating func begin(session: Int64) { self.session = session }

  /// The proxy owns nothing any more.
  mutating func end() -> [Effect] {
    let effects = states.compactMap { key, state -> Effect? in
      if case .owned = state { .unwatch(key) } else { nil }
    }
    session = 0
    states = [:]
    byteCount = 0
    return effects
  }

  // MARK: Reads

  /// Decides how to read one key at its present revision.
  mutating func read(_ key: Key, at now: Instant) -> (Read, [Effect]) {
    guard session != 0, !keys.isOne(key.bytes) else { return (.pass, []) }
    clock += 1
    switch states[key] {
    case .owned(var owned)?:
      owned.lastUse = clock
      defer { states[key] = .owned(owned) }
      guard owned.writes == 0 else { return (.pass, []) }
      if owned.isKnown {
        hits += 1
        return (.reply(owned.pair, asOf: owned.asOf), [])
      }
      if owned.isFetching { return (.pass, []) }
      owned.isFetching = true
      return (.fetch(born: owned.born), [])
    case .acquiring?, .returning?: return (.pass, [])
    case nil:
      guard mayAcquire(key, at: now) else { return (.pass, []) }
      var effects: [Effect] = []
      if states.count >= Limits.Leasing.keys {
        guard seenOnce.remove(key) != nil else {
          if seenOnce.count >= Limits.Leasing.keys { seenOnce.removeAll() }
          seenOnce.insert(key)
          return (.pass, [])
        }
        // A batch, so that the search for the least used keys is rare.
        effects = leastUsed.prefix(Limits.Leasing.keysPerTxn).flatMap { giveBack($0) }
      }
      states[key] = .acquiring(spoiled: 0)
      return (.acquire, effects)
    }
  }

  /// The content of a key (nil inside: it does not exist); nil if it is unknown.
  func content(of key: Key) -> KeyValue?? {
    guard session != 0, case .owned(let owned)? = states[key], owned.isKnown, owned.writes == 0 else {
      return nil
    }
    return .some(owned.pair)
  }

  mutating func countHit() { hits += 1 }

  private mutating func mayAcquire(_ key: Key, at now: Instant) -> Bool {
    guard key.bytes.count <= Limits.GRPCProxy.trackedKeyBytes else { return false }
    guard let until = resting[key] else { return true }
    guard until <= now else { return false }
    resting[key] = nil
    return true
  }

  /// Does not acquire this key for a while. As etcd 3.4: clientv3/leasing/cache.go, revokeBackoff.
  mutating func rest(_ key: Key, at now: Instant) {
    guard key.bytes.count <= Limits.GRPCProxy.trackedKeyBytes else { return }
    if resting.count >= Limits.Leasing.revokedKeys { resting = resting.filter { $0.value > now } }
    // Beyond the bound a key may be acquired too soon. That costs time, and no more.
    if resting.count < Limits.Leasing.revokedKeys { resting[key] = now + Limits.Leasing.revokedKeyTime }
  }

  /// Gives keys back until an eighth of the bytes is free.
  private mutating func shrink() -> [Effect] {
    guard byteCount > Limits.Leasing.bytes else { return [] }
    var effects: [Effect] = []
    for key in leastUsed where byteCount > Limits.Leasing.bytes / 8 * 7 { effects += giveBack(key) }
    return effects
  }

  /// Owned keys without a write under way, the least used first.
  private var leastUsed: [Key] {
    let idle = states.compactMap { key, state -> (Key, UInt64)? in
      guard case .owned(let owned) = state, owned.writes == 0 else { return nil }
      return (key, owned.lastUse)
    }
    return idle.sorted { $0.1 < $1.1 }.map { $0.0 }
  }

  // MARK: Replies to reads

  /// The key held `pair` at `revision`. `born` is the create revision of its leasing key; nil if the key was not acquired.
  mutating func acquired(
    _ key: Key, in session: Int64, born: Int64?, _ pair: KeyValue?, revision: Int64, at now: Instant
  ) -> [Effect] {
    guard session == self.session, case .acquiring(let spoiled)? = states[key] else { return [] }
    states[key] = nil
    guard let born, born > spoiled else {
      rest(key, at: now)
      return []
    }
    clock += 1
    states[key] = .owned(Owned(born: born, floor: revision, lastUse: clock))
    return [.watch(key, from: revision &+ 1)] + know(key, pair, at: revision)
  }

  /// An owned key was read; `found` is nil if that failed.
  mutating func fetched(_ key: Key, born: Int64, _ found: (pair: KeyValue?, revision: Int64)?) -> [Effect] {
    guard case .owned(var owned)? = states[key], owned.born == born else { return [] }
    owned.isFetching = false
    states[key] = .owned(owned)
    guard let found, found.revision >= owned.floor, found.revision >= owned.asOf else { return [] }
    return know(key, found.pair, at: found.revision)
  }

  private mutating func know(_ key: Key, _ pair: KeyValue?, at revision: Int64) -> [Effect] {
    guard case .owned(var owned)? = states[key] else { return [] }
    byteCount -= owned.size
    owned.pair = pair
    owned.isKnown = true
    owned.asOf = revision
    byteCount += owned.size
    states[key] = .owned(owned)
    // The end of a lease would delete the key without the proxy's knowledge.
    if pair?.lease ?? 0 != 0 { return giveBack(key) }
    return shrink()
  }

  // MARK: Writes

  func standing(of key: Key) -> Standing {
    switch states[key] {
    case .owned(let owned)?: .owned(born: owned.born)
    case .returning(let born)?: .returning(born: born)
    case .acquiring?, nil: .free
    }
  }

  /// The proxy's own keys that a write may change, each with the create revision of its leasing key.
  typealias Ticket = [Key: Int64]

  /// A write begins. The keys that it may change are not read from until `end`.
  mutating func begin(_ write: GuardedWrite) -> Ticket {
    var ticket: Ticket = [:]
    for key in write.single { begin(key, &ticket) }
    for leasingKeys in write.toBeListed {
      for key in knownKeys(withLeasingKeyIn: leasingKeys) { begin(key, &ticket) }
    }
    return ticket
  }

  private mutating func begin(_ key: Key, _ ticket: inout Ticket) {
    guard ticket[key] == nil, case .owned(var owned)? = states[key] else { return }
    if owned.writes > 0 { owned.isAmbiguous = true }
    owned.writes += 1
    states[key] = .owned(owned)
    ticket[key] = owned.born
  }

  enum Outcome {
    case committed([LeasingChange], revision: Int64)
    /// The write changed nothing, and never will.
    case refused
    /// The write may have happened, or may still happen.
    case unknown
  }

  mutating func end(_ ticket: Ticket, _ outcome: Outcome, at now: Instant) -> [Effect] {
    var effects: [Effect] = []
    for (key, born) in ticket {
      guard case .owned(var owned)? = states[key], owned.born == born else { continue }
      owned.writes -= 1
      assert(owned.writes >= 0, "a write has ended twice")
      byteCount -= owned.size
      let isLost: Bool = owned.apply(outcome, to: key)
      if owned.writes == 0 { (owned.isAmbiguous, owned.eventRevision) = (false, 0) }
      byteCount += owned.size
      states[key] = .owned(owned)
      if isLost {
        rest(key, at: now)
        effects += giveBack(key)
      }
    }
    if case .committed(let changes, let revision) = outcome {
      for change in changes where change.range.overlaps(keys.all) {
        // A client's write deleted leasing keys directly. The proxy has lost those keys.
        for key in knownKeys(withLeasingKeyIn: change.range) { effects += deleted(key, at: revision) }
      }
    }
    return effects + shrink()
  }

  private func knownKeys(withLeasingKeyIn range: KeyRange) -> [Key] {
    states.keys.filter { range.overlaps(KeyRange(keys.of($0), [])) }
  }

  // MARK: Giving back

  /// Stops reading from the key, and has its leasing key deleted.
  mutating func giveBack(_ key: Key) -> [Effect] {
    guard case .owned(let owned)? = states[key] else { return [] }
    byteCount -= owned.size
    states[key] = .returning(born: owned.born)
    assert(
      byteCount == 0 || byteCount > 0 && states.values.contains { if case .owned = $0 { true } else { false } })
    return [.unwatch(key), .giveBack(key, born: owned.born)]
  }

  /// The leasing key created at `born` is deleted.
  mutating func returned(_ key: Key, born: Int64) {
    if case .returning(born)? = states[key] { states[key] = nil }
  }

  /// The proxy's leasing key no longer exists.
  mutating func lost(_ key: Key, born: Int64) -> [Effect] {
    guard case .owned(let owned)? = states[key], owned.born == born else { return [] }
    byteCount -= owned.size
    states[key] = nil
    return [.unwatch(key)]
  }

  // MARK: Events of the watches

  /// Another client wants a key from its owner. The key's leasing key was created at `born`, with `lease`.
  mutating func revoked(_ key: Key, born: Int64, lease: Int64, at now: Instant) -> [Effect] {
    rest(key, at: now)
    let isOurs = session != 0 && lease == session
    if isOurs { revoked += 1 }
    switch states[key] {
    case .owned(let owned)?: return owned.born == born ? giveBack(key) : []
    case .acquiring(let spoiled)?:
      states[key] = .acquiring(spoiled: max(spoiled, born))
      return isOurs ? [.giveBack(key, born: born)] : []
    case .returning(let old)?: return isOurs && old != born ? [.giveBack(key, born: born)] : []
    case nil:
      // A request acquired the key, and its reply got lost.
      guard isOurs else { return [] }
      states[key] = .returning(born: born)
      return [.giveBack(key, born: born)]
    }
  }

  /// A leasing key was deleted.
  mutating func deleted(_ key: Key, at revision: Int64) -> [Effect] {
    var effects: [Effect] = []
    switch states[key] {
    case .owned(let owned)? where owned.born < revision: effects = lost(key, born: owned.born)
    case .acquiring(let spoiled)?: states[key] = .acquiring(spoiled: max(spoiled, revision))
    case .returning(let born)? where born < revision: states[key] = nil
    default: break
    }
    return effects + [.freed(key, at: revision)]
  }

  /// An owned key changed at `revision`, and holds `pair` now. The write was the proxy's own, or it bypassed the protocol.
  mutating func changed(_ key: Key, _ pair: KeyValue?, at revision: Int64) {
    guard case .owned(var owned)? = states[key] else { return }
    if revision == owned.asOf, owned.isKnown {
      // The computed pair is right, unless another write came in between.
      guard pair?.version != owned.pair?.version || pair?.createRevision != owned.pair?.createRevision else {
        return
      }
      byteCount -= owned.size
      owned.forget()
    } else if revision > owned.asOf, revision > owned.floor {
      owned.floor = revision
      if owned.writes == 0 {
        byteCount -= owned.size
        owned.forget()
      } else {
        if owned.eventRevision != 0, owned.eventRevision != revision { owned.isAmbiguous = true }
        owned.eventRevision = revision
      }
    }
    states[key] = .owned(owned)
  }
}
