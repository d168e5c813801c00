import EtcdBase
import Foundation
import Testing

@testable import EtcdBackend

/// Compares the durable backend with the one in memory. After any order of writes, commits and reads, both must have
/// the same content.
struct BackendDifferenceTests {
  @Test(arguments: [1, 2, 3, 4, 5, 6])
  func `the durable backend answers as the plain one, across commits and reopening`(seed: UInt64) throws {
    let folder = TemporaryFolder()
    let path = folder.file("db")
    var random = SeededRandom(seed: seed)
    var durable = try openStore(path)
    let plain = MemoryBackend()
    var history: [(Revision, Bool)] = []
    var main: Int64 = 1

    for step in 0..<1_000 {
      switch random.below(20) {
      case 0..<8:
        main += Int64(random.below(2))
        let revision = Revision(main: main, sub: history.last.map { $0.0.main == main ? $0.0.sub + 1 : 0 } ?? 0)
        let isTombstone = random.below(5) == 0
        let record = Bytes(repeating: UInt8(step & 255), count: random.below(step % 50 == 0 ? 9_000 : 300))
        history.append((revision, isTombstone))
        for backend in [durable, plain] as [any Backend] {
          backend.appendRow(revision, isTombstone: isTombstone, record: record)
        }
      case 8, 9:
        guard !history.isEmpty else { continue }
        let (revision, isTombstone) = history[random.below(history.count)]
        for backend in [durable, plain] as [any Backend] {
          backend.deleteRow(revision, isTombstone: isTombstone)
        }
      case 10, 11:
        let bucket = smallBuckets[random.below(smallBuckets.count)]
        let key = someKey(&random)
        let value = Bytes("v\(random.below(1000))".utf8)
        for backend in [durable, plain] as [any Backend] { backend.put(bucket, key, value) }
      case 12:
        let bucket = smallBuckets[random.below(smallBuckets.count)]
        let key = someKey(&random)
        for backend in [durable, plain] as [any Backend] { backend.delete(bucket, key) }
      case 13:
        let index = plain.consistentIndex + UInt64(random.below(3))
        durable.consistentIndex = index
        plain.consistentIndex = index
      case 14: durable.seal()
      case 15: durable.reapCommit()
      case 16: durable.endTurn()
      case 17: durable.commitAndWait()
      case 18 where random.below(10) == 0:
        durable.close()
        durable = try openStore(path)
      default:
        guard !history.isEmpty else { continue }
        let from = history[random.below(history.count)].0
        let through = history[random.below(history.count)].0
        #expect(row(durable, from) == row(plain, from))
        #expect(
          rows(of: durable, from: from, through: through) == rows(of: plain, from: from, through: through))
        let bucket = smallBuckets[random.below(smallBuckets.count)]
        let key = someKey(&random)
        #expect(durable.get(bucket, key) == plain.get(bucket, key))
        #expect(durable.consistentIndex == plain.consistentIndex)
      }
      if step % 200 == 0 { expectAlike(durable, plain) }
    }
    expectAlike(durable, plain)
    durable.commitAndWait()
    plain.commitAndWait()
    #expect(content(of: durable.frozenView()) == content(of: plain.frozenView()))
    durable.close()
  }

  private let smallBuckets = Bucket.allCases.filter { $0 != .key }

  /// Few keys, so that they are often written again. Some are too long for LMDB.
  private func someKey(_ random: inout SeededRandom) -> Bytes {
    let short = "k\(random.below(20))".bytes
    return random.below(8) == 0 ? short + Bytes(repeating: 0x78, count: 600) : short
  }

  private func expectAlike(_ a: any Backend, _ b: any Backend) {
    #expect(rows(of: a) == rows(of: b))
    for bucket in smallBuckets {
      #expect(a.pairs(bucket).map { [$0.key, $0.value] } == b.pairs(bucket).map { [$0.key, $0.value] })
    }
  }
}
