import EtcdBase
import Testing

@testable import EtcdBackup

@Suite struct UploadBackoffTests {
  @Test func `the delay doubles up to its limit, and a success resets it`() {
    var now: Int64 = 0
    var attempts: [Int64] = []
    let backoff = UploadBackoff(upTo: .seconds(30)) { Instant(nanoseconds: 0) + .seconds(now) }
    while now <= 115 {
      _ = try? backoff.attempt { () throws(BackupError) in
        attempts.append(now)
        guard now == 95 else { throw BackupError("rejected") }
        return WrittenFile(bytes: 0, digest: [])
      }
      now += 5
    }
    #expect(attempts == [0, 5, 15, 35, 65, 95, 100, 105, 115])
  }
}
