import EtcdBase

/// What clients were promised of their leases' lives. Times are the world's, in nanoseconds.
struct LeaseTruth {
  private struct Promise {
    /// When the promising member said so, and for how long.
    var at: Int64
    var ttl: Int64
    var by: String
  }

  private var promises: [Int64: [Promise]] = [:]
  private var createdAt: [Int64: Int64] = [:]
  private var revokedAt: [Int64: Int64] = [:]
  /// Requests by which members end leases that have expired, and when they were made.
  private var expiries: [UInt64: (at: Int64, by: String)] = [:]
  private(set) var expired = 0
  private(set) var renewed = 0
  /// Clocks of members run this much faster or slower at most.
  static let drift = 0.02

  /// A keep-alive is answered with a TTL that counts from `start`.
  mutating func renewed(_ id: Int64, ttl: Int64, asked: Int64, from start: Int64, by name: String) {
    found(id, asked: asked, by: name)
    renewed += 1
    promises[id, default: []].append(Promise(at: start, ttl: ttl, by: name))
  }

  /// A member reports that a lease exists.
  func found(_ id: Int64, asked: Int64, by name: String) {
    guard let revoked = revokedAt[id] else { return }
    expect(
      revoked >= asked,
      "\(name) reports lease \(id), which was revoked \((asked - revoked) / 1_000_000) ms before it was asked")
  }

  /// A member reports that a lease does not exist.
  func missed(_ id: Int64, asked: Int64, by name: String) {
    expect(
      createdAt[id] ?? asked >= asked || revokedAt[id] != nil,
      "\(name) reports that the live lease \(id) is gone")
  }

  /// A grant is applied for the first time.
  mutating func created(_ id: Int64, at now: Int64) {
    createdAt[id] = now
    revokedAt[id] = nil
  }

  mutating func granted(_ id: Int64, ttl: Int64, asked: Int64, by name: String) {
    promises[id, default: []].append(Promise(at: asked, ttl: ttl, by: name))
  }

  /// A member proposes to end a lease since its time is over.
  mutating func proposed(_ requestID: UInt64, at now: Int64, by name: String) {
    expiries[requestID] = (now, name)
  }

  /// A revocation is applied for the first time.
  mutating func revoked(_ id: Int64, by requestID: UInt64, _ ttl: Int64, at now: Int64) {
    revokedAt[id] = now
    guard let expiry = expiries.removeValue(forKey: requestID) else {
      promises[id] = nil
      return
    }
    expired += 1
    for promise in promises.removeValue(forKey: id) ?? [] {
      let member = Int64(Double(promise.ttl) * 1e9 * (1 - Self.drift))
      expect(
        expiry.at >= promise.at + member,
        "lease \(id): \(promise.by) promised \(promise.ttl) s, \(expiry.by) ended it "
          + "\((expiry.at - promise.at) / 1_000_000) ms later")
    }
  }
}
