extension Limits {
  /// Retries after a refusal that only an operator can end, such as a changed password or an expired certificate.
  package enum Retry {
    /// The first pause is short, because a rotation of credentials causes refusals for a moment.
    package static var firstPause: TimeSpan { .milliseconds(50) }
    /// The longest pause, give or take a fifth. Each attempt may cost a member a password hash or a TLS handshake.
    package static var refusalPause: TimeSpan { .seconds(30) }
    /// During a pause, a client checks this often whether its TLS files have changed.
    package static var fileCheckInterval: TimeSpan { .seconds(1) }
  }
}
