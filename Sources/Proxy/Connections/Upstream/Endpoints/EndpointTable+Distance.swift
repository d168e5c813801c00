import EtcdBase

extension EndpointTable {
  /// Whether new requests avoid this endpoint because another one is nearer.
  package func isDistant(_ id: ID) -> Bool {
    hasRival(of: id) { own, other in own.facts.isFarther(than: other.facts) }
  }

  /// Whether open streams should leave this endpoint for a nearer one. A move costs both members work, so it takes a larger difference than
  /// for new requests, and a member that has not failed lately.
  func shouldLoseStreams(_ id: ID, at now: Instant) -> Bool {
    hasRival(of: id) { own, other in
      own.facts.isFarther(than: other.facts, percent: Limits.Distance.streamPercent)
        && other.lastError.map { now - $0.time >= Limits.Distance.streamInterval } ?? true
    }
  }

  private func hasRival(of id: ID, isNearer: (_ own: Record, _ other: Record) -> Bool) -> Bool {
    guard let own = self[id], own.facts.weight == 0 || preference.prefersNearest else { return false }
    return records.contains {
      $0.servesAll && $0.state == .healthy && $0.rank ?? .max <= own.rank ?? .max && isNearer(own, $0)
    }
  }
}
