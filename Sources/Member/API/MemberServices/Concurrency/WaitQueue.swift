import EtcdBase
import EtcdStateMachine
import EtcdWatchers

/// The keys below one prefix in order of creation, and the calls that wait until their key is the oldest. Keys of calls to other
/// members and of clients with their own locks are in the same order.
///
/// A turn passes on in constant time, however many calls wait: the deleted key leaves `live`, the next living key moves to the
/// front, and its waiters are found by its revision.
///
/// At first the queue scans the existing keys in slices, while changes arrive. A change to a key that was scanned counts at once;
/// for any other key, the scan will find its result.
struct WaitQueue {
  struct Waiter {
    var token: Int
    var key: Key
  }

  /// News for a waiter, by token. It is not in the queue any more.
  enum Notice: Equatable {
    /// Its key is the oldest.
    case turn(Int)
    /// Its key was deleted. `claimedAt` is the revision at which the key was last written again, if the deletion looks like the cleanup of
    /// another call that gave up; otherwise 0. A key that was the oldest may have been unlocked instead. If the write and the deletion
    /// arrive together, this member is catching up, and its waiter has probably been abandoned.
    case lost(Int, claimedAt: Int64 = 0)
  }

  private struct CreatedKey {
    var created: Int64
    var key: Key
  }

  /// Every existing key and the revision that created it.
  private var live: [Key: Int64] = [:]
  /// By revision, the oldest at `front`. Deleted keys stay until they come to the front.
  private var order: [CreatedKey] = []
  private var front = 0
  /// By the revision that created their key. Calls with the same lease share a key.
  private var waiters: [Int64: [Waiter]] = [:]
  private(set) var waiterCount = 0
  /// Where the scan continues; nil once all keys are known.
  private(set) var unscanned: Key?
  /// Waiters whose key was deleted, for the next notices.
  private var lost: [(token: Int, created: Int64, claimedAt: Int64)] = []
  /// For the existing keys that were written again: the last such revision, and the value of `round` then.
  private var claims: [Key: (revision: Int64, round: Int)] = [:]
  /// Counts the calls of `takeNotices`.
  private var round: Int = 0

  /// - Parameter start: the first possible key below the prefix.
  init(from start: Bytes) { unscanned = Key(start) }

  var keyCount: Int { live.count }

  // MARK: Keys

  /// The scan found a key.
  mutating func found(_ key: Bytes, created: Int64) { add(Key(key), created) }

  /// The scan has reached `next`, or the end if that is nil. The order is known only at the end.
  mutating func scanned(to next: Bytes?) {
    unscanned = next.map { Key($0) }
    if next != nil { return }
    order.sort { $0.created < $1.created }
    // Neither the scan nor the changes show a key that was deleted before the scan reached it.
    for (created, waiting) in waiters {
      for waiter in waiting where live[waiter.key] != created { lost.append((waiter.token, created, 0)) }
    }
  }

  /// Starts over, since changes were missed.
  mutating func restart(from start: Bytes) {
    live.removeAll()
    claims.removeAll()
    order.removeAll()
    front = 0
    unscanned = Key(start)
  }

  mutating func changed(_ change: Change) {
    let key = Key(change.key)
    if let unscanned, unscanned <= key { return }
    if change.isDelete {
      remove(key)
    } else if change.isCreate {
      add(key, change.revision.main)
    } else {
      claims[key] = (change.revision.main, round)
    }
  }

  private mutating func add(_ key: Key, _ created: Int64) {
    if live.updateValue(created, forKey: key) == created { return }
    order.append(CreatedKey(created: created, key: key))
  }

  private mutating func remove(_ key: Key) {
    guard let created = live.removeValue(forKey: key) else { return }
    var claimedAt: Int64 = 0
    if let claim = claims.removeValue(forKey: key), claim.round < round, hasKey(before: created) {
      claimedAt = claim.revision
    }
    for waiter in waiters[created] ?? [] where waiter.key == key {
      lost.append((waiter.token, created, claimedAt))
    }
  }

  private func hasKey(before created: Int64) -> Bool {
    order[front...].first { live[$0.key] == $0.created }.map { $0.created < created } ?? false
  }

  // MARK: Waiters

  mutating func enqueue(_ token: Int, key: Bytes, created: Int64) {
    waiters[created, default: []].append(Waiter(token: token, key: Key(key)))
    waiterCount += 1
  }

  /// Returns false if the waiter is not in the queue any more.
  @discardableResult
  mutating func leave(_ token: Int, created: Int64) -> Bool {
    guard var waiting = waiters[created], let index = waiting.firstIndex(where: { $0.token == token }) else {
      return false
    }
    waiting.remove(at: index)
    waiters[created] = waiting.isEmpty ? nil : waiting
    waiterCount -= 1
    return true
  }

  /// The news for waiters, in order. Call it once all changes so far were received.
  mutating func takeNotices() -> [Notice] {
    if unscanned != nil { return [] }
    round += 1
    var notices: [Notice] = []
    for (token, created, claimedAt) in lost where leave(token, created: created) {
      notices.append(.lost(token, claimedAt: claimedAt))
    }
    lost.removeAll()
    dropDeletedKeys()
    guard front < order.count, let first = waiters.removeValue(forKey: order[front].created) else {
      return notices
    }
    waiterCount -= first.count
    return notices + first.map { .turn($0.token) }
  }

  /// Moves an existing key to the front, and removes all deleted keys once they are the majority.
  private mutating func dropDeletedKeys() {
    while front < order.count, live[order[front].key] != order[front].created { front += 1 }
    guard order.count > 2 * live.count + 64 else { return }
    order = order[front...].filter { live[$0.key] == $0.created }
    front = 0
  }
}
