import Testing

@testable import EtcdClient

@Suite struct BackoffTests {
  @Test func `a refusal pauses for about 30 seconds, until the secrets change`() async throws {
    var backoff = Backoff()
    let pauses = (0..<20).map { _ in backoff.next(afterRefusalOf: 1) }
    #expect(pauses[12...].allSatisfy { $0 >= .seconds(24) && $0 <= .seconds(36) })
    var hashes = [1, 1, 2, 2]
    try await backoff.wait(after: EtcdError(.tls, "expired")) { hashes.removeFirst() }
    #expect(hashes == [2])
    #expect(backoff.next(afterRefusalOf: 2) < .seconds(1))
  }
}
