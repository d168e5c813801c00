import EtcdBase
import EtcdWire

/// Holds back a list that has lost its services together with the cluster's data, until they have had time to register again.
///
/// Nothing of this is saved. The `FollowedState` stays as it is during a hold, so a restarted process finds the same loss.
struct ListHold {
  /// Nil unless a list is held back.
  private(set) var end: Instant?
  /// The watch has reported a deletion since the last list.
  var sawDeletion: Bool = false
  private var hadOutage: Bool = false

  /// No service can register during an outage, so a hold starts again after it.
  mutating func noteOutage() {
    hadOutage = true
    sawDeletion = false
  }

  /// - Parameter isInHistory: asks the cluster whether it had the last list at that list's revision. This also finds a new cluster whose
  ///   revision has overtaken the old one.
  mutating func holds(
    _ list: ListSummary, _ header: ResponseHeader, after last: FollowedState?, now: Instant,
    isInHistory: (FollowedState) -> Bool
  ) -> Bool {
    if header.staleSeconds > 0 { noteOutage() }
    defer {
      sawDeletion = false
      hadOutage = header.staleSeconds > 0
    }
    guard let last, list.lacksServices(of: last.list) else { return false }
    if let end, !hadOutage { return now < end }
    let isLoss: Bool = end != nil || last.isOtherHistory(header)
    guard isLoss || !(sawDeletion || isInHistory(last)) else { return false }
    end = now + Limits.Agent.registrationTime
    return true
  }

  /// A list has been accepted.
  mutating func release() { end = nil }
}
