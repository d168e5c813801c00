import EtcdHTTP

/// Tracks the revisions that a proxy's clients have seen, whichever source answered them.
///
/// With `--experimental-serializable-ordering`, no source may answer a serializable read below `floor`. A linearizable reply below an
/// earlier one is evidence of another history.
package final class RevisionOrder: ProxyState {
  /// What the revision of a member's reply is compared with.
  enum Expectation {
    /// See `ProxyCall.lowestRevision`.
    case serializable(lowest: Int64)
    /// The highest revision that the proxy had seen when the call began.
    case linearizable(Int64)
    case anyRevision
  }

  package let isEnforced: Bool
  /// The highest revision in any reply.
  package private(set) var newest: Int64 = 0
  /// The highest index in any reply of the v2 API. It is tracked only after a mirror has set it.
  package var newestV2Index: UInt64?
  /// Called when a linearizable reply has gone backward. Another proxy on the way can cause that too.
  package var onRegression: () -> Void = {}
  /// The revision of that reply, until the history has been checked.
  private var regressedTo: Int64?

  package init(isEnforced: Bool) { self.isEnforced = isEnforced }

  /// The lowest revision that a serializable read may return.
  package var floor: Int64 { isEnforced ? newest : 0 }

  package func saw(_ revision: Int64) { newest = max(newest, revision) }

  func sawV2Reply(_ headers: HeaderList) {
    guard let known = newestV2Index, let index = headers["x-etcd-index"].flatMap({ UInt64($0) }) else { return }
    newestV2Index = max(known, index)
  }

  /// Returns false if the client must not see a reply with this revision.
  ///
  /// - Parameter isMarkedStale: a mirror has served the reply during an outage, so it is no better than a serializable one.
  func accepts(_ revision: Int64, _ expectation: Expectation, isMarkedStale: () -> Bool) -> Bool {
    guard revision > 0 else { return true }
    switch expectation {
    case .serializable where revision < floor: return false
    case .serializable(let lowest) where revision < min(lowest, newest): return isMarkedStale()
    case .linearizable(let seen) where revision < min(seen, newest):
      if isMarkedStale() { return !isEnforced }
      regressedTo = revision
      onRegression()
    default: saw(revision)
    }
    return true
  }

  package func historyVerified() { regressedTo = nil }

  package func dropState(_ reason: StateLoss) {
    if reason == .historyChanged { (newest, regressedTo) = (0, nil) }
    if reason == .historyChanged, newestV2Index != nil { newestV2Index = 0 }
    if reason == .unverifiable { newest = min(newest, regressedTo.take() ?? newest) }
  }
}
