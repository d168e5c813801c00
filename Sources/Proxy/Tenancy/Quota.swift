import EtcdBase

/// A quantity of each resource that a tenant occupies in the store.
struct Amount: Equatable, Sendable {
  enum Resource: String, CaseIterable { case bytes, keys, leases }

  var bytes: Int = 0
  var keys: Int = 0
  var leases: Int = 0

  subscript(resource: Resource) -> Int {
    switch resource {
    case .bytes: bytes
    case .keys: keys
    case .leases: leases
    }
  }

  static func += (sum: inout Amount, other: Amount) {
    sum = Amount(bytes: sum.bytes + other.bytes, keys: sum.keys + other.keys, leases: sum.leases + other.leases)
  }
}

/// Decides whether a write fits into a quota, from the last measurement and from what this proxy has admitted since.
///
/// A measurement is linearizable, so it includes every write that had ended when it was requested. All other admitted writes are added
/// to it. That may count a write twice, but never misses one of this proxy.
struct Quota {
  /// The state when a measurement was requested.
  struct Mark {
    let time: Instant
    fileprivate let ended: Amount
  }

  /// 0 means no limit.
  var limit: Amount = Amount()
  private(set) var usage: Amount?
  private var mark: Mark = Mark(time: Instant(nanoseconds: 0), ended: Amount())
  /// The growth of all writes that were ever admitted, and of those among them that have ended.
  private var admitted: Amount = Amount()
  private var ended: Amount = Amount()

  func mark(at now: Instant) -> Mark { Mark(time: now, ended: ended) }

  /// Returns false if a later measurement has overtaken this one.
  ///
  /// - Parameter usage: nil to discard all measurements that were requested before the mark.
  @discardableResult
  mutating func record(_ usage: Amount?, requestedAt new: Mark) -> Bool {
    assert(Amount.Resource.allCases.allSatisfy { ended[$0] <= admitted[$0] }, "a write has ended twice")
    guard new.time >= mark.time else { return false }
    (self.usage, mark) = (usage, new)
    return true
  }

  func isCurrent(at now: Instant) -> Bool { usage != nil && now - mark.time <= Limits.Tenants.usageAge }

  mutating func admit(_ growth: Amount) { admitted += growth }
  mutating func end(_ growth: Amount) { ended += growth }

  /// Whether a write fits by such a margin that it needs no new measurement. The margin bounds the excess however old the
  /// measurement is, so writes continue while the members are too busy to measure.
  func easilyFits(_ growth: Amount) -> Bool {
    Amount.Resource.allCases.allSatisfy {
      !isLimited($0, growth)
        || unmeasured($0) + growth[$0] <= headroom($0) / Limits.Tenants.headroomDivisor
    }
  }

  /// The resource for which a write has no room; nil if it fits. A write that does not grow always fits.
  func exceeded(by growth: Amount, withUnmeasured: Bool) -> Amount.Resource? {
    Amount.Resource.allCases.first {
      isLimited($0, growth) && (withUnmeasured ? unmeasured($0) : 0) + growth[$0] > headroom($0)
    }
  }

  private func isLimited(_ resource: Amount.Resource, _ growth: Amount) -> Bool {
    growth[resource] > 0 && limit[resource] > 0
  }
  private func unmeasured(_ resource: Amount.Resource) -> Int { admitted[resource] - mark.ended[resource] }
  private func headroom(_ resource: Amount.Resource) -> Int {
    usage.map { limit[resource] - $0[resource] } ?? 0
  }
}
