import EtcdBase
import EtcdStateMachine
import EtcdWatchers
import Testing

@testable import EtcdMemberServices

/// The order of keys below a prefix, and whose turn it is.
@Suite struct WaitQueueTests {
  private func key(_ number: Int) -> Bytes { Bytes("n/\(number)".utf8) }

  private func made(_ number: Int, _ revision: Int64) -> Change {
    Change(revision: Revision(main: revision), isDelete: false, isCreate: true, key: key(number), record: [])
  }

  private func gone(_ number: Int, _ revision: Int64) -> Change {
    Change(revision: Revision(main: revision), isDelete: true, isCreate: false, key: key(number), record: [])
  }

  /// A line whose keys are known: `numbers` made at their own revisions.
  private func queue(_ numbers: [Int]) -> WaitQueue {
    var queue = WaitQueue(from: Bytes("n/".utf8))
    for number in numbers.sorted(by: { "\($0)" < "\($1)" }) { queue.found(key(number), created: Int64(number)) }
    queue.scanned(to: nil)
    return queue
  }

  @Test func `turns come in the order of creation, not of keys`() {
    var queue = queue([5, 30, 100])
    queue.enqueue(1, key: key(100), created: 100)
    queue.enqueue(2, key: key(30), created: 30)
    #expect(queue.takeNotices() == [])
    queue.changed(gone(5, 101))
    #expect(queue.takeNotices() == [.turn(2)])
    #expect(queue.takeNotices() == [], "told once")
    queue.changed(gone(30, 102))
    #expect(queue.takeNotices() == [.turn(1)])
    #expect(queue.waiterCount == 0)
  }

  @Test(arguments: [(true, false, 3), (false, false, 0), (true, true, 0)])
  func `a lost key counts as claimed only if that was seen earlier, and it never held the lock`(
    isSeenEarlier: Bool, wasOldest: Bool, claimedAt: Int64
  ) {
    var queue = queue([1, 2])
    queue.enqueue(7, key: key(2), created: 2)
    queue.changed(
      Change(revision: Revision(main: 3), isDelete: false, isCreate: false, key: key(2), record: []))
    if isSeenEarlier { #expect(queue.takeNotices() == []) }
    if wasOldest { queue.changed(gone(1, 4)) }
    queue.changed(gone(2, 5))
    #expect(queue.takeNotices() == [.lost(7, claimedAt: claimedAt)])
  }

  @Test func `a predecessor that leaves does not let its follower past the holder`() {
    var queue = queue([1, 2, 3])
    queue.enqueue(2, key: key(2), created: 2)
    queue.enqueue(3, key: key(3), created: 3)
    queue.leave(2, created: 2)
    queue.changed(gone(2, 4))
    #expect(queue.takeNotices() == [])
    queue.changed(gone(1, 5))
    #expect(queue.takeNotices() == [.turn(3)])
  }

  @Test func `who joins after its key came is served like the others`() {
    var queue = queue([1])
    queue.changed(made(2, 2))
    queue.enqueue(2, key: key(2), created: 2)
    queue.enqueue(3, key: key(3), created: 3)
    queue.changed(made(3, 3))
    queue.changed(gone(1, 4))
    #expect(queue.takeNotices() == [.turn(2)])
    queue.changed(gone(2, 5))
    #expect(queue.takeNotices() == [.turn(3)])
  }

  @Test func `calls of one session share their turn and their loss`() {
    var queue = queue([1, 2])
    queue.enqueue(7, key: key(2), created: 2)
    queue.enqueue(8, key: key(2), created: 2)
    var other = queue
    queue.changed(gone(1, 3))
    #expect(queue.takeNotices() == [.turn(7), .turn(8)])
    other.changed(gone(2, 3))
    #expect(other.takeNotices() == [.lost(7), .lost(8)])
    #expect(other.waiterCount == 0)
  }

  @Test func `a key that is deleted and made again has lost its place`() {
    var queue = queue([1, 2, 3])
    queue.enqueue(2, key: key(2), created: 2)
    queue.changed(gone(2, 4))
    queue.changed(made(2, 5))
    queue.enqueue(9, key: key(2), created: 5)
    queue.enqueue(3, key: key(3), created: 3)
    queue.changed(gone(1, 6))
    #expect(queue.takeNotices() == [.lost(2), .turn(3)])
    queue.changed(gone(3, 7))
    #expect(queue.takeNotices() == [.turn(9)])
  }

  @Test func `nothing is told before all keys are known, and nothing is missed meanwhile`() {
    var queue = WaitQueue(from: Bytes("n/".utf8))
    queue.enqueue(4, key: key(4), created: 4)
    queue.enqueue(8, key: key(8), created: 8)
    queue.found(key(1), created: 1)
    queue.scanned(to: key(2))
    #expect(queue.takeNotices() == [])
    queue.changed(gone(1, 10))  // behind the walk
    queue.changed(gone(8, 11))  // ahead of it: the walk will not find it
    queue.changed(made(3, 12))  // ahead of it: the walk will find it
    queue.found(key(3), created: 12)
    queue.found(key(4), created: 4)
    queue.scanned(to: nil)
    #expect(queue.takeNotices() == [.lost(8), .turn(4)])
    #expect(queue.keyCount == 2)
  }

  @Test func `after changes were missed the scan begins again and finds the same order`() {
    var queue = queue([1, 2, 3])
    queue.enqueue(2, key: key(2), created: 2)
    queue.enqueue(3, key: key(3), created: 3)
    queue.restart(from: Bytes("n/".utf8))
    queue.found(key(3), created: 3)
    queue.scanned(to: nil)
    #expect(queue.takeNotices() == [.lost(2), .turn(3)])
  }

  @Test func `ten thousand hand-overs in order`() {
    let count = 10_000
    var queue = queue(Array(1...count))
    for number in 1...count { queue.enqueue(number, key: key(number), created: Int64(number)) }
    for number in 1...count {
      #expect(queue.takeNotices() == [.turn(number)])
      queue.changed(gone(number, Int64(count + number)))
    }
    #expect(queue.takeNotices() == [] && queue.keyCount == 0 && queue.waiterCount == 0)
  }

  @Test(arguments: 0..<20) func `whatever happens, turns are those of a sorted list`(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    var queue = queue([])
    var living: [Int: Int64] = [:]
    var waiting: [Int: (number: Int, created: Int64)] = [:]
    for revision in Int64(1)...600 {
      let number = Int(random.next() % 12)
      var expected: Set<Int> = []
      if living[number] != nil {
        let created = living.removeValue(forKey: number)
        queue.changed(gone(number, revision))
        for (token, it) in waiting where it.number == number && it.created == created {
          expected.insert(-token)
          waiting[token] = nil
        }
      } else {
        living[number] = revision
        queue.changed(made(number, revision))
        queue.enqueue(Int(revision), key: key(number), created: revision)
        waiting[Int(revision)] = (number, revision)
      }
      for (token, it) in waiting where it.created == living.values.min() {
        expected.insert(token)
        waiting[token] = nil
      }
      let told = queue.takeNotices().map { notice in
        switch notice {
        case .turn(let token): token
        case .lost(let token, _): -token
        }
      }
      #expect(Set(told) == expected && told.count == expected.count)
      #expect(queue.waiterCount == waiting.count)
    }
  }
}
