import EtcdBase
import EtcdPlatform
import Testing

@testable import EtcdDiscovery

/// A name server that answers from a list, the last answer for ever.
private final class FalseResolver: Sendable {
  let looks = Mailbox<Int>()
  let reports = Mailbox<SRVWatcher.LookupResult>()
  private let answers: [SRVWatcher.LookupResult]
  private let asked = Mailbox<Void>()

  init(_ answers: SRVWatcher.LookupResult...) { self.answers = answers }

  func look() -> SRVWatcher.LookupResult {
    // Only the follower's thread asks: what lies in the box is the number of questions so far.
    let count = asked.takeAll().count
    for _ in 0...count { asked.post(()) }
    looks.post(count)
    return answers[min(count, answers.count - 1)]
  }

  func follow() -> SRVWatcher { SRVWatcher(look: { _ in self.look() }, { self.reports.post($0) }) }

  /// The first so many reports.
  func first(_ count: Int) -> [SRVWatcher.LookupResult] {
    var all: [SRVWatcher.LookupResult] = []
    while all.count < count { all += reports.waitForAll() ?? [] }
    return Array(all.prefix(count))
  }
}

private func records(_ host: String, _ milliseconds: Int64) -> SRVWatcher.LookupResult {
  .success(
    SRVEndpoints(
      endpoints: [SRVEndpoints.Endpoint(isSecure: false, host: host, port: 1)],
      timeToLive: .milliseconds(milliseconds)))
}

@Suite struct SRVWatcherTests {
  @Test func `records are asked for again when their life is over, and each answer is told`() {
    let resolver = FalseResolver(records("a", 5), records("b", 5), records("c", 3_600_000))
    let follower = resolver.follow()
    #expect(resolver.first(3) == [records("a", 5), records("b", 5), records("c", 3_600_000)])
    withExtendedLifetime(follower) {}
  }

  @Test func `as long as they live nobody is asked`() {
    let resolver = FalseResolver(records("a", 3_600_000))
    let follower = resolver.follow()
    _ = resolver.first(1)
    withExtendedLifetime(follower) { System.sleep(for: .milliseconds(100)) }
    #expect(resolver.looks.takeAll() == [0] && resolver.reports.takeAll().isEmpty)
    withExtendedLifetime(follower) {}
  }

  @Test func `a watcher that is dropped looks nothing up any more`() {
    let resolver = FalseResolver(records("a", 2))
    var follower: SRVWatcher? = resolver.follow()
    _ = resolver.first(2)
    withExtendedLifetime(follower) {}
    follower = nil
    // What was under way may still be told.
    System.sleep(for: .milliseconds(50))
    _ = resolver.looks.takeAll()
    System.sleep(for: .milliseconds(100))
    #expect(resolver.looks.takeAll().isEmpty)
  }

  @Test
  func `after failures it is asked soon, then less and less often, and the life counts again after an answer`()
  {
    var pauses = RetryPauses()
    let failure = SRVWatcher.LookupResult.failure(.temporary("slow"))
    let seconds = (0..<6).map { _ in pauses.next(after: failure) }
    #expect(seconds == [.seconds(1), .seconds(2), .seconds(4), .seconds(8), .seconds(10), .seconds(10)])
    #expect(pauses.next(after: records("a", 60_000)) == .seconds(60))
    #expect(pauses.next(after: failure) == .seconds(1))
  }
}
