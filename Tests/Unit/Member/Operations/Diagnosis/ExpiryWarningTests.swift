import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdCertificateExpiry
@testable import EtcdTelemetry

@Suite struct ExpiryWarningTests {
  @Test func `a certificate's end is warned of at each stage, and once a day after it`() {
    let day: Int64 = 24 * 3600
    func certificate(_ name: String, end: Int64) -> CertificateFacts { .init(.peer, subject: name, end: end) }
    let (first, second) = (certificate("a", end: 100 * day), certificate("b", end: 120 * day))
    var warnings = ExpiryWarnings()
    var due: [String] = []
    for hour: Int64 in 0..<(103 * 24) {
      due += warnings.due([first, second, first], now: hour * 3600).map { "\($0.subject)\(hour / 24)" }
    }
    #expect(due == ["a70", "b90", "a93", "a99", "a100", "a101", "a102"])
    #expect(warnings.due([certificate("a", end: 190 * day)], now: 103 * day).isEmpty, "renewed")
    var restarted = ExpiryWarnings()
    #expect(restarted.due([first], now: 95 * day) == [first], "a new process warns at once")
  }
}
