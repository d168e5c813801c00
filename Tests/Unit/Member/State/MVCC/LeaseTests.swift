import EtcdBackend
import EtcdBase
import Testing

@testable import EtcdMVCC

private func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }

extension Lessor {
  fileprivate func expiring(now: Instant) -> [LeaseID] { expiring(now: now) { _ in 0 } }
}

@Suite struct LeaseTests {
  private let backend = MemoryBackend()

  private func lessor(_ options: LessorOptions = LessorOptions(), primary: Bool = true) -> Lessor {
    let lessor = Lessor(backend: backend, options: options)
    if primary { lessor.promote(now: at(0), extension: .zero) }
    return lessor
  }

  @Test func `granting checks ID and TTL and raises short ones`() throws {
    let lessor = lessor()
    #expect(try lessor.grant(LeaseID(1), ttl: 60, now: at(0)) == 60)
    for ttl in [-5, 0, 1, 2] as [Int64] {
      #expect(try lessor.grant(LeaseID(100 + ttl), ttl: ttl, now: at(0)) == 2)
    }
    #expect(throws: LeaseError.exists) { try lessor.grant(LeaseID(1), ttl: 60, now: at(0)) }
    #expect(throws: LeaseError.ttlTooLarge) { try lessor.grant(LeaseID(7), ttl: 9_000_000_001, now: at(0)) }
    #expect(try lessor.grant(LeaseID(8), ttl: 9_000_000_000, now: at(1e9)) == 9_000_000_000)
    #expect(throws: LeaseError.notFound) { try lessor.grant(.none, ttl: 5, now: at(0)) }
  }

  @Test func `revoked leases leave the queues long before their deadlines, and the others end in order`() throws
  {
    var options = LessorOptions()
    options.checkpoints = true
    let lessor = lessor(options)
    for id in 1...10_000 as ClosedRange<Int64> {
      _ = try lessor.grant(LeaseID(id), ttl: 100_000 - id, now: at(0))
      if id % 100 != 0 { try lessor.revoke(LeaseID(id)) }
    }
    #expect(lessor.expiries.count < 200 && lessor.checkpoints.count < 200)
    #expect(lessor.expiring(now: at(100_000)) == (1...100).reversed().map { LeaseID($0 * 100) })
  }

  @Test func `a lease is stored as Go stores it and comes back with its full time`() throws {
    let id = LeaseID(0x7921_a207_b8a7_8b0a)
    _ = try lessor().grant(id, ttl: 600, now: at(0))
    let row = backend.pairs(.lease).first
    #expect(row.map { hex($0.key) } == "7921a207b8a78b0a")
    #expect(row.map { hex($0.value) } == "088a969ec5fbc0e8907910d804")
    let again = lessor(primary: false)
    #expect(again.exists(id))
    again.promote(now: at(1_000), extension: .seconds(1))
    #expect(again.state(of: id, now: at(1_000))?.remaining == 601)
    #expect(again.state(of: id, now: at(1_000.5))?.grantedTTL == 600)
    #expect(again.state(of: LeaseID(5), now: at(0)) == nil)
  }

  @Test func `revoking forgets the lease`() throws {
    let lessor = lessor()
    _ = try lessor.grant(LeaseID(1), ttl: 10, now: at(0))
    try lessor.revoke(LeaseID(1))
    #expect(backend.pairs(.lease).isEmpty)
    #expect(throws: LeaseError.notFound) { try lessor.revoke(LeaseID(1)) }
    lessor.renew(LeaseID(1), now: at(1))
    #expect(!lessor.exists(LeaseID(1)))
  }

  @Test func `renewing postpones the deadline`() throws {
    let lessor = lessor()
    _ = try lessor.grant(LeaseID(1), ttl: 10, now: at(0))
    lessor.renew(LeaseID(1), now: at(9))
    #expect(lessor.expiring(now: at(11)).isEmpty)
    #expect(lessor.nextExpiry == at(19))
    #expect(lessor.expiring(now: at(19)) == [LeaseID(1)])
  }

  @Test func `discounted time counts against no lease`() throws {
    let lessor = lessor()
    _ = try lessor.grant(LeaseID(1), ttl: 10, now: at(0))
    lessor.discount(.seconds(4))
    _ = try lessor.grant(LeaseID(2), ttl: 10, now: at(6))
    #expect(lessor.state(of: LeaseID(1), now: at(6))?.remaining == 8 && lessor.nextExpiry == at(14))
    #expect(lessor.expiring(now: at(13.9)).isEmpty && lessor.expiring(now: at(14)) == [LeaseID(1)])
    #expect(lessor.expiring(now: at(15.9)).isEmpty && lessor.expiring(now: at(16)) == [LeaseID(2)])
  }

  @Test func `only the primary expires`() throws {
    let lessor = lessor(primary: false)
    _ = try lessor.grant(LeaseID(1), ttl: 2, now: at(0))
    #expect(lessor.expiring(now: at(100)).isEmpty && lessor.nextExpiry == nil)
    lessor.promote(now: at(100), extension: .seconds(1))
    #expect(lessor.expiring(now: at(102.9)).isEmpty)
    #expect(lessor.expiring(now: at(103)) == [LeaseID(1)])
    lessor.demote()
    #expect(lessor.expiring(now: at(200)).isEmpty)
  }

  @Test func `a revocation that gets lost is proposed again`() throws {
    let lessor = lessor()
    _ = try lessor.grant(LeaseID(1), ttl: 2, now: at(0))
    #expect(lessor.expiring(now: at(2)) == [LeaseID(1)])
    lessor.revokeEnded(LeaseID(1))
    #expect(lessor.expiring(now: at(4)).isEmpty)
    #expect(lessor.expiring(now: at(5)) == [LeaseID(1)])
    try lessor.revoke(LeaseID(1))
    #expect(lessor.expiring(now: at(50)).isEmpty)
    #expect(lessor.nextExpiry == nil)
  }

  @Test func `a storm of leases is revoked in slices, without a pause between them`() throws {
    let lessor = lessor()
    for id in 1...2_000 { _ = try lessor.grant(LeaseID(Int64(id)), ttl: 2, now: at(0)) }
    var slices: [Int] = []
    repeat {
      let due = lessor.expiring(now: at(2))
      #expect(lessor.expiring(now: at(2)).isEmpty && !lessor.hasExpiring, "the next ones wait for these")
      for id in due { try lessor.revoke(id) }
      slices.append(due.count)
    } while lessor.hasExpiring && slices.count < 100
    #expect(slices == Array(repeating: 256, count: 7) + [208])
  }

  @Test func `leases with many keys are revoked few at a time`() throws {
    let lessor = lessor()
    for id in 1...3 { _ = try lessor.grant(LeaseID(Int64(id)), ttl: 2, now: at(0)) }
    #expect(lessor.expiring(now: at(2), keyCount: { _ in 3_000 }) == [LeaseID(1), LeaseID(2)])
    lessor.revokeEnded(LeaseID(1))
    #expect(lessor.expiring(now: at(2), keyCount: { _ in 3_000 }) == [LeaseID(3)])
  }

  @Test func `the deadlines of renewed leases are checked in slices`() throws {
    let lessor = lessor()
    let renewed = Int64(Limits.Lease.deadlinesPerTurn)
    for id in 1...renewed + 1 { _ = try lessor.grant(LeaseID(id), ttl: 2, now: at(0)) }
    for id in 1...renewed { lessor.renew(LeaseID(id), now: at(1)) }
    #expect(lessor.expiring(now: at(2)).isEmpty && lessor.hasExpiring)
    #expect(lessor.expiring(now: at(2)) == [LeaseID(renewed + 1)] && !lessor.hasExpiring)
  }

  @Test func `a new leader gives all leases their time and one election timeout, however many they are`() throws
  {
    let lessor = lessor(primary: false)
    for id in 1...3_000 { _ = try lessor.grant(LeaseID(Int64(id)), ttl: 5, now: at(0)) }
    lessor.promote(now: at(10), extension: .seconds(1))
    #expect(lessor.leaseList.sorted.allSatisfy { lessor.state(of: $0, now: at(10))?.remaining == 6 })
  }

  @Test func `a new leader queues its leases in slices, and each ends at its time`() throws {
    let lessor = lessor(primary: false)
    for id in 1...5_000 { _ = try lessor.grant(LeaseID(Int64(id)), ttl: 5, now: at(0)) }
    lessor.promote(now: at(10), extension: .seconds(1))
    #expect(lessor.expiries.count < 2_500 && lessor.nextExpiry == at(10))
    for id in 1...100 { lessor.renew(LeaseID(Int64(id)), now: at(12)) }
    func revokeAll(at time: Instant) throws {
      repeat { for id in lessor.expiring(now: time) { try lessor.revoke(id) } } while lessor.hasExpiring
    }
    for (time, left) in [(15.9, 5_000), (16, 100), (17, 0)] {
      try revokeAll(at: at(time))
      #expect(lessor.count == left)
    }
  }

  @Test func `checkpoints carry the remaining time to the next leader`() throws {
    let options = LessorOptions(checkpoints: true, persistsCheckpoints: true)
    let first = lessor(options)
    _ = try first.grant(LeaseID(1), ttl: 1_000, now: at(0))
    _ = try first.grant(LeaseID(2), ttl: 200, now: at(0))
    #expect(first.dueCheckpoints(now: at(299)).isEmpty)
    let due = first.dueCheckpoints(now: at(300.5))
    #expect(due.map(\.id) == [LeaseID(1)] && due.map(\.remainingTTL) == [700])
    first.checkpoint(LeaseID(1), remainingTTL: 700)
    first.checkpoint(LeaseID(99), remainingTTL: 700)
    #expect(hex(backend.pairs(.lease)[0].value) == "080110e80718bc05")
    #expect(first.dueCheckpoints(now: at(601.5)).map(\.remainingTTL) == [399])

    let second = lessor(options, primary: false)
    second.promote(now: at(400), extension: .seconds(1))
    #expect(second.state(of: LeaseID(1), now: at(400))?.remaining == 701)
    second.renew(LeaseID(1), now: at(401))
    #expect(second.state(of: LeaseID(1), now: at(401))?.remaining == 1_000)
    #expect(second.mayHaveCheckpoint(LeaseID(1)))
    second.checkpoint(LeaseID(1), remainingTTL: 0)
    #expect(!second.mayHaveCheckpoint(LeaseID(1)))
  }

  @Test func `checkpoints stay in memory without the option`() throws {
    let lessor = lessor(LessorOptions(checkpoints: true))
    _ = try lessor.grant(LeaseID(1), ttl: 1_000, now: at(0))
    lessor.checkpoint(LeaseID(1), remainingTTL: 700)
    #expect(hex(backend.pairs(.lease)[0].value) == "080110e807")
    let restarted = self.lessor()
    #expect(restarted.mayHaveCheckpoint(LeaseID(1)), "other members may still have it")
  }

  @Test func `leases are listed by their deadline`() throws {
    let lessor = lessor()
    for (id, ttl) in [(3, 30), (1, 50), (2, 10)] as [(Int64, Int64)] {
      _ = try lessor.grant(LeaseID(id), ttl: ttl, now: at(0))
    }
    #expect(lessor.leaseList.sorted == [LeaseID(2), LeaseID(3), LeaseID(1)])
  }

  /// Compares random grants, renewals, revokes, changes of leader and passing time with a simple table of deadlines.
  @Test(arguments: 1...20)
  func `every lease expires at its deadline and not before`(seed: Int) throws {
    var random = SeededRandom(seed: UInt64(seed))
    let lessor = lessor()
    var deadlines: [LeaseID: Double] = [:]
    var ttls: [LeaseID: Double] = [:]
    var now = 0.0
    for step in 1...600 {
      let id = LeaseID(Int64(1 + random.below(40)))
      switch random.below(8) {
      case 0...1:
        let ttl = Int64(2 + random.below(12))
        if deadlines[id] == nil {
          _ = try lessor.grant(id, ttl: ttl, now: at(now))
          (deadlines[id], ttls[id]) = (now + Double(ttl), Double(ttl))
        } else {
          #expect(throws: LeaseError.exists) { try lessor.grant(id, ttl: ttl, now: at(now)) }
        }
      case 2...4:
        lessor.renew(id, now: at(now))
        if deadlines[id] != nil { deadlines[id] = now + (ttls[id] ?? 0) }
        #expect(lessor.exists(id) == (deadlines[id] != nil))
      case 5 where step % 5 == 0:
        lessor.demote()
        lessor.promote(now: at(now), extension: .seconds(1))
        for id in deadlines.keys { deadlines[id] = now + 1 + (ttls[id] ?? 0) }
      default: now += Double(random.below(8)) / 4
      }
      let due = lessor.expiring(now: at(now))
      for id in due {
        #expect((deadlines[id] ?? .infinity) <= now)
        try lessor.revoke(id)
        deadlines[id] = nil
      }
      #expect(deadlines.values.allSatisfy { $0 > now })
    }
  }
}
