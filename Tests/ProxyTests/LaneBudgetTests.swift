import EtcdBase
import Testing

@testable import EtcdTenancy

struct LaneBudgetTests {
  private let share = 256 << 10

  /// The requests that a lane with an endless queue completes in a minute, if each takes 10 ms.
  private func completed(requestBytes: Int, replyBytes: Int, bytesPerSecond: Int = 0) -> Int {
    var budget = LaneBudget()
    budget.bytesPerSecond = bytesPerSecond
    var (running, count) = ([Int](), 0)
    for step in 0..<Int64(6_000) {
      let now = Instant(nanoseconds: 0) + .milliseconds(10 * step)
      for occupied in exchange(&running, with: []) {
        budget.release(occupied)
        budget.charge(
          costBytes: requestBytes, replyBytes: replyBytes, took: .milliseconds(10), shareBytes: share, at: now)
        count += 1
      }
      while budget.verdict(costBytes: requestBytes, shareBytes: share, at: now) == .start {
        running.append(budget.start(costBytes: requestBytes, requestBytes: requestBytes, at: now))
      }
    }
    return count
  }

  @Test(arguments: [(32, 32), (127, 1), (32, 224), (32, 992)])
  func `busy lanes get the same cost whatever their requests`(requestKiB: Int, replyKiB: Int) {
    let costKiB =
      completed(requestBytes: requestKiB << 10, replyBytes: replyKiB << 10) * (requestKiB + replyKiB)
    #expect((5_900...6_200).contains(costKiB / 256))
  }

  @Test func `the write rate allows a burst of one second`() {
    #expect(completed(requestBytes: 1_000, replyBytes: 30, bytesPerSecond: 10_000) == 610)
  }

  @Test func `a tenant is alone once the others are idle`() {
    let (activity, start) = (TenantActivity(), Instant(nanoseconds: 0))
    let (blue, green) = (ObjectIdentifier(Int.self), ObjectIdentifier(Bool.self))
    activity.note(green, at: start)
    for second in 1...Int64(6) {
      activity.note(blue, at: start + .seconds(second))
      #expect(activity.isAlone(blue, at: start + .seconds(second)) == (second == 6))
    }
    #expect(!activity.isAlone(green, at: start + .seconds(6)))
  }
}
