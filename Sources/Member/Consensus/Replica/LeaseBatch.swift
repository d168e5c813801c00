import EtcdBase

/// Many renewals in one HTTP request to the leader, for members with protocol levels 1 to 4.
///
/// The request has the IDs of the leases. The reply has their times to live in the same order, with 0 for an unknown lease. Each number
/// has eight bytes, the highest first.
package enum LeaseBatch {
  package static let path: String = "/leases/batch"
  package static let capacity: Int = Limits.Peer.forwardedRequestBytes / 8

  package static func encode(_ numbers: [Int64]) -> Bytes {
    Bytes(encoding: 8 * numbers.count) { for number in numbers { $0.bigEndian(number) } }
  }

  package static func decode(_ bytes: Bytes) -> [Int64]? {
    guard bytes.count.isMultiple(of: 8) else { return nil }
    return bytes.withSpan { buffer in
      (0..<buffer.count / 8).map {
        buffer.bigEndian(Int64.self, at: $0 * 8)
      }
    }
  }
}
