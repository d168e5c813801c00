import EtcdBase

/// A message between a proxy and a member, or work of a proxy.
struct Delivery {
  /// Nil for the proxy itself.
  var host: Int?
  var work: (SimulatedMember?) -> Void
}

extension World {
  func later(after span: Int64, _ work: @escaping () -> Void) {
    let slot = deliveries.insert(Delivery(host: nil) { _ in work() })
    agenda.add(.delivery(slot), at: now + span)
  }

  /// `work` gets the member that runs there when the message arrives. Nil if none does.
  func send(to host: Int, _ work: @escaping (SimulatedMember?) -> Void) {
    let slot = deliveries.insert(Delivery(host: host, work: work))
    agenda.add(.delivery(slot), at: now + clientLatency())
  }

  func deliver(_ slot: Int, _ event: Event) {
    let host = deliveries[slot].host.map { hosts[$0] }
    if let host, host.pausedUntil != nil, host.member != nil {
      host.waiting.append(event)
      return
    }
    // A member opens its client port only after it has published itself. That matters where it may be of another history.
    deliveries.remove(at: slot).work(host?.member.flatMap { hasOneHistory || $0.isPublished ? $0 : nil })
  }
}
