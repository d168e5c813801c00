import EtcdBase

/// A question about a lease that only the leader can answer.
package struct LeaseQuery: Equatable, Sendable {
  package var id: LeaseID
  /// The leader renews the lease before it answers.
  package var renews: Bool

  package init(_ id: LeaseID, renews: Bool) {
    self.id = id
    self.renews = renews
  }
}

package enum LeaseAnswer: Equatable, Sendable {
  /// The lease will not expire for `ttl` seconds, counted from when the query was made.
  case alive(ttl: Int64, grantedTTL: Int64)
  /// The lease was never granted, or its revocation is committed.
  case gone
  /// No leader has answered, or the answer depends on an entry that is not applied yet. Ask again.
  case unknown
  /// The leader has not applied the grant at this index yet, and will start the full TTL when it does. Only between replicas: the one that
  /// has asked turns it into `alive` or `unknown`.
  case awaitsGrant(index: UInt64)

  /// The TTL in the response to a keep-alive, which is 0 for a lease that is gone. Nil while there is no answer.
  package var renewedTTL: Int64? {
    switch self {
    case .alive(let ttl, _): ttl
    case .gone: 0
    case .unknown, .awaitsGrant: nil
    }
  }

  /// The answer for a later time. It never has a TTL of 0, which would tell the client of a keep-alive that its lease is gone.
  func deducting(seconds: Int64) -> LeaseAnswer {
    guard case .alive(let ttl, let grantedTTL) = self else { return self }
    return ttl > seconds ? .alive(ttl: ttl - seconds, grantedTTL: grantedTTL) : .unknown
  }
}

// Between members, each query and each answer is a pair of big-endian numbers of eight bytes.

extension [LeaseQuery] {
  var encoded: Bytes { encodeNumbers(flatMap { [$0.id.rawValue, $0.renews ? 1 : 0] }) }

  init?(decoding bytes: Bytes) {
    guard let pairs = decodePairs(bytes) else { return nil }
    self = pairs.map { LeaseQuery(LeaseID($0), renews: $1 == 1) }
  }
}

extension [LeaseAnswer] {
  var encoded: Bytes {
    encodeNumbers(
      flatMap { answer -> [Int64] in
        switch answer {
        case .alive(let ttl, let grantedTTL): [ttl, grantedTTL]
        case .gone: [0, 0]
        case .unknown: [0, -1]
        // Release 0.6.0 reads any negative number as `unknown`.
        case .awaitsGrant(let index): [Int64(bitPattern: index), -2]
        }
      })
  }

  init?(decoding bytes: Bytes) {
    guard let pairs = decodePairs(bytes) else { return nil }
    self = pairs.map { first, second in
      switch second {
      case 1...: .alive(ttl: first, grantedTTL: second)
      case 0: .gone
      case -2: .awaitsGrant(index: UInt64(bitPattern: first))
      default: .unknown
      }
    }
  }
}

private func encodeNumbers(_ numbers: [Int64]) -> Bytes {
  Bytes(encoding: 8 * numbers.count) { for number in numbers { $0.bigEndian(number) } }
}

private func decodePairs(_ bytes: Bytes) -> [(Int64, Int64)]? {
  guard bytes.count.isMultiple(of: 16) else { return nil }
  return bytes.withSpan { buffer in
    stride(from: 0, to: buffer.count, by: 16).map {
      (buffer.bigEndian(Int64.self, at: $0), buffer.bigEndian(Int64.self, at: $0 + 8))
    }
  }
}
