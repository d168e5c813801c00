import EtcdBase
import EtcdWire
import Testing

@testable import EtcdTenancy

struct BudgetTests {
  /// A cluster that answers in rounds. A round takes the round-trip time, or the time for the work in progress if that is longer.
  private struct Cluster {
    var roundTrip: TimeSpan
    var bytesPerMillisecond = 256 << 10
    var budget = Budget()
    var (busy, quiet) = (Budget.Share(), Budget.Share())
    var now = Instant(nanoseconds: 0) + .seconds(1)

    /// Returns the latencies of the quiet tenant, and the average cost that the busy one had in progress.
    mutating func run(seconds: Int64, floodBytes: Int, quietEvery: TimeSpan) -> (
      latencies: [TimeSpan], busyBytes: Int
    ) {
      let end = now + .seconds(seconds)
      var (latencies, amounts, due) = ([TimeSpan](), [Int](), now)
      while now < end {
        let flood = budget.occupy(min(floodBytes, budget.limitBytes), hasWaited: false, at: now)
        let get = due <= now ? budget.occupy(2_048, hasWaited: false, at: now) : nil
        let latency = max(
          roundTrip, TimeSpan(nanoseconds: Int64(flood.bytes * 1_000_000 / bytesPerMillisecond)))
        now = now + latency
        budget.observe(latency, .init(.writes, costBytes: 4_096), flood, of: &busy, at: now)
        budget.release(flood, of: &busy, at: now)
        amounts.append(flood.bytes)
        guard let get else { continue }
        budget.observe(latency, .init(.points, costBytes: 2_048), get, of: &quiet, at: now)
        budget.release(get, of: &quiet, at: now)
        latencies.append(latency)
        due = now + quietEvery
      }
      return (latencies.sorted(), amounts.reduce(0, +) / amounts.count)
    }

    init(milliseconds: Int64) {
      roundTrip = .milliseconds(milliseconds)
      _ = run(seconds: 1, floodBytes: 0, quietEvery: .zero)
      now = now + .seconds(5)
    }
  }

  @Test(arguments: [1, 5, 80]) func `a nearly idle tenant does not throttle a busy one`(milliseconds: Int64) {
    var cluster = Cluster(milliseconds: milliseconds)
    #expect(cluster.run(seconds: 30, floodBytes: 16 << 20, quietEvery: .seconds(1)).busyBytes == 16 << 20)
  }

  @Test(arguments: [1, 5, 20]) func `a flood saturates the cluster without delaying a quiet tenant much`(
    milliseconds: Int64
  ) {
    var cluster = Cluster(milliseconds: milliseconds)
    let (latencies, busyBytes) = cluster.run(seconds: 60, floodBytes: .max, quietEvery: .milliseconds(5))
    #expect(latencies[latencies.count * 99 / 100] <= .milliseconds(3 * milliseconds))
    #expect(busyBytes >= Int(milliseconds) * (256 << 10))
  }

  @Test func `the budget recovers when the cluster has become slower for everybody`() {
    var cluster = Cluster(milliseconds: 1)
    cluster.roundTrip = .milliseconds(30)
    _ = cluster.run(seconds: 10, floodBytes: 4 << 20, quietEvery: .zero)
    #expect(cluster.run(seconds: 1, floodBytes: 4 << 20, quietEvery: .zero).busyBytes == 4 << 20)
  }

  @Test func `requests that stall the cluster for seconds shrink the budget`() {
    var cluster = Cluster(milliseconds: 1)
    cluster.bytesPerMillisecond = 16 << 10
    _ = cluster.run(seconds: 10, floodBytes: .max, quietEvery: .seconds(1))
    #expect(
      cluster.run(seconds: 30, floodBytes: .max, quietEvery: .seconds(1)).latencies.allSatisfy {
        $0 < .seconds(1)
      })
  }

  @Test func `a rate allows a burst of one second`() {
    var (rate, count) = (RateLimit(perSecond: 10_000), 0)
    for now in (0..<Int64(6_000)).map({ Instant(nanoseconds: 0) + .milliseconds(10 * $0) }) {
      while rate.paidUntil <= now {
        rate.charge(1_000, at: now)
        count += 1
      }
    }
    #expect(count == 610)
  }

  @Test func `a transaction stores the larger of its branches, including rewritten values`() {
    let txn = Footprint.txn(success: [.put(key: [1], valueBytes: 100)], failure: [.rewrite(key: [2])])
    #expect(txn.rewritesValues)
    #expect(txn.storedBytes() == 166)
    #expect(txn.storedBytes(valueSizes: [Key([2] as Bytes): 5_000]) == 5_066)
  }
}
