import EtcdBase

/// A certificate that a member or a proxy uses, and when it ends.
package struct CertificateFacts: Hashable, Sendable {
  package enum Use: String, Hashable, Sendable {
    case server, peer
    /// What a proxy presents to the client ports of members.
    case client
    case clientCA = "client CA"
    case peerCA = "peer CA"
  }

  package var use = Use.server
  /// `CN=m1,O=etcd`. Empty if it has none.
  package var subject = ""
  /// Validity, in seconds since 1970. A start of 0 is unknown.
  package var start: Int64 = 0
  package var end: Int64 = 0
  /// Empty: unknown, as of a certificate that a peer showed.
  package var file = ""

  package init() {}
  package init(_ use: Use, subject: String, start: Int64 = 0, end: Int64, file: String = "") {
    self.use = use
    self.subject = subject
    self.start = start
    self.end = end
    self.file = file
  }

  /// How urgent a renewal is. A member logs the warning again with each step.
  package enum Urgency: Comparable, Sendable {
    /// 30, 7 and 1 day before the end: time to order a new one, time to install it, and the last moment.
    case month, week, day
    case ended
  }

  /// `now` in seconds since 1970. Nil: there is time. Certificates that last less than 90 days are renewed often, so the warnings
  /// come proportionally later.
  package func urgency(at now: Int64) -> Urgency? {
    let day = 86_400.0
    let lifetime = start > 0 && start < end ? Double(end) - Double(start) : .infinity
    let scale = min(1, lifetime / (90 * day))
    let left = Double(end) - Double(now)
    if left < 0 { return .ended }
    if left <= day * scale { return .day }
    if left <= 7 * day * scale { return .week }
    return left <= 30 * day * scale ? .month : nil
  }

  /// What is wrong with it at `now`, in seconds since 1970; nil if it lasts. For log lines take its `line`.
  package func finding(member: String, at now: Int64) -> Finding? {
    var finding = symptom(member: "", at: now).map(Renderer(usesJoin: false).finding)
    finding?.member = member
    return finding
  }

  func symptom(member: String, at now: Int64) -> Symptom? {
    guard urgency(at: now) != nil else { return nil }
    return Symptom(
      .expiringCertificate(self, nowSeconds: now), member: member,
      remedies: [.renewCertificate(use, file: file)])
  }
}

extension CertificateFacts.Use: JSONConvertible {}

extension CertificateFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("use", \.use), JSONField("subject", \.subject), JSONField("startSeconds", \.start),
      JSONField("endSeconds", \.end), JSONField("file", \.file),
    ]
  }
}
