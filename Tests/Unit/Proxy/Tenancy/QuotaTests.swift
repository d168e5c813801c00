import EtcdBase
import Testing

@testable import EtcdTenancy

struct QuotaTests {
  private let start = Instant(nanoseconds: 1_000)

  private func quota(using bytes: Int) -> Quota {
    var quota = Quota()
    quota.limit = Amount(bytes: 1_600)
    quota.record(Amount(bytes: bytes), requestedAt: quota.mark(at: start))
    return quota
  }

  @Test func `a proxy uses a sixteenth of the headroom without measuring`() {
    var quota = quota(using: 0)
    quota.admit(Amount(bytes: 60))
    #expect(quota.easilyFits(Amount(bytes: 40)))
    #expect(!quota.easilyFits(Amount(bytes: 41)))
    quota.record(nil, requestedAt: quota.mark(at: start))
    #expect(!quota.easilyFits(Amount(bytes: 1)))
  }

  @Test func `a write counts until a measurement was requested after its end`() {
    var quota = quota(using: 0)
    let write = Amount(bytes: 1_000)
    quota.admit(write)
    let early = quota.mark(at: start + .seconds(1))
    quota.end(write)
    quota.record(Amount(), requestedAt: early)
    #expect(quota.exceeded(by: write, withUnmeasured: true) == .bytes)
    quota.record(write, requestedAt: quota.mark(at: start + .seconds(2)))
    #expect(quota.exceeded(by: Amount(bytes: 600), withUnmeasured: true) == nil)
    quota.record(Amount(), requestedAt: early)
    #expect(quota.usage == write)
  }

  @Test func `above the quota only growth is refused`() {
    let growth = [9, 10, 11].map { Footprint.put(key: [1], valueBytes: $0).growth(valueSizes: [Key([1]): 10]) }
    #expect(growth.map { quota(using: 2_000).exceeded(by: $0, withUnmeasured: true) } == [nil, nil, .bytes])
  }

  @Test func `shrinking one key does not pay for another`() {
    let txn = Footprint.txn(
      success: [.put(key: [1], valueBytes: 0), .put(key: [2], valueBytes: 9)],
      failure: [.put(key: [3], valueBytes: 4)])
    #expect(txn.growth(valueSizes: [Key([1]): 100]) == Amount(bytes: 10, keys: 1))
  }
}
