/// Limits how often a lane replaces its connections to one endpoint while they are not broken.
///
/// Without a limit, the retries of many calls would flood a cluster without a leader with handshakes. On an overloaded machine, calls with
/// a short timeout would also discard every connection before its handshake is complete.
struct ReconnectionPace {
  private var lastRefusal: ContinuousClock.Instant?
  /// A timeout replaces only connections of at least this age. It doubles until a call succeeds.
  private var minimumAge: Duration = ClientLimits.connectionTime.lowerBound

  /// - Parameter hasOtherAddresses: the endpoint's name has several, so waiting longer for this one would delay the failover.
  mutating func allowsReplacement(after symptom: Failure.Symptom, age: Duration, hasOtherAddresses: Bool)
    -> Bool
  {
    switch symptom {
    case .brokenConnection: break
    case .reply:
      if let lastRefusal, .now - lastRefusal < ClientLimits.reconnectionInterval { return false }
      lastRefusal = .now
    case .silence:
      if age < minimumAge { return false }
      if !hasOtherAddresses { minimumAge = min(minimumAge * 2, ClientLimits.connectionTime.upperBound) }
    }
    return true
  }

  mutating func noteSuccess() { minimumAge = ClientLimits.connectionTime.lowerBound }
}
