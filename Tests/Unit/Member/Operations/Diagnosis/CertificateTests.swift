import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct CertificateTests {
  private let day: Int64 = 86_400
  /// 2027-01-15 08:00:00
  private let now: Int64 = 1_800_000_000

  @Test func `warnings come 30, 7 and 1 day before the end`() {
    let expected: [(days: Int64, CertificateFacts.Urgency?)] = [
      (31, nil), (29, .month), (8, .month), (7, .week), (2, .week), (1, .day), (0, .day), (-1, .ended),
    ]
    for (days, urgency) in expected {
      let certificate = CertificateFacts(.server, subject: "", end: now + days * day)
      #expect(certificate.urgency(at: now) == urgency, "\(days) days left")
    }
  }

  @Test func `a certificate that is made for a day is not reported all day`() {
    var certificate = CertificateFacts(.server, subject: "", start: now, end: now + day)
    #expect(certificate.urgency(at: now + 3_600) == nil)
    #expect(certificate.urgency(at: now + 17 * 3_600) == .month)
    certificate.end = .max
    #expect(certificate.urgency(at: .min) == nil)
  }

  @Test func `the text names certificate, time and file`() {
    var certificate = CertificateFacts(.server, subject: "CN=m1", end: now + 12 * day, file: "/pki/m1.crt")
    #expect(
      certificate.finding(member: "m1", at: now)?.line
        == "the server certificate CN=m1 expires in 12 days, on 2027-01-27. Write the renewed certificate to /pki/m1.crt, "
        + "and its key to the key file. No restart is needed")
    certificate.use = .peerCA
    certificate.end = now - 1
    let finding = certificate.finding(member: "m1", at: now)
    #expect(finding?.severity == .problem)
    #expect(finding?.text == "the peer CA certificate CN=m1 expired on 2027-01-15")
  }

  @Test func `a cluster's findings use each member's own clock`() {
    var cluster = healthyCluster()
    let end = 1_800_000_000 + 3 * day
    cluster.members[1].facts?.certificates = [CertificateFacts(.peer, subject: "CN=m2", end: end)]
    #expect(
      cluster.lines == [
        "warning m2: needs a new certificate: the peer certificate CN=m2 expires in 3 days, on 2027-01-18"
      ])
    cluster.members[1].facts?.clock = .seconds(end + 1)
    #expect(cluster.findings()[0].severity == .problem)
  }
}
