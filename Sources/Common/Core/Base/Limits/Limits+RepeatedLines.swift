extension Limits {
  /// Log lines that each failed request or refused connection would cause.
  package enum RepeatedLines {
    /// Lines with one cause that are written before the pacing begins, so that an operator sees each manual attempt.
    package static var burst: Int { 10 }
    /// A cause that has not occurred for this long has ended. It is well above `Limits.Retry.refusalPause`.
    package static var quietTime: TimeSpan { .seconds(600) }
    /// Causes that are paced separately for each statement. Clients can invent causes, so further ones are paced together.
    package static var causes: Int { 64 }
  }
}
